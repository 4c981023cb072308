# The transaction coordinator of one __transaction_state partition: a pure state machine.
transaction_lib = static_library('transaction_coordinator',
  'changes.c', 'coordinator.c', 'describe.c', 'partition_set.c', 'records.c', 'requests.c',
  'transaction.c',
  include_directories: root, dependencies: [coordinator_common_dep, io_pure_dep, protocol_dep])
transaction_dep = declare_dependency(link_with: transaction_lib, include_directories: root,
  dependencies: [coordinator_common_dep, io_pure_dep, protocol_dep])
