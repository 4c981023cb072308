# The group coordinator of one __consumer_offsets partition: a pure step machine.
coordinator_lib = static_library('coordinator',
  'admin.c', 'answers.c', 'batches.c', 'commit.c', 'consumer_group.c', 'coordinator.c',
  'delete_offsets.c', 'dump.c', 'emit.c', 'fetch.c', 'join.c', 'live.c', 'membership.c',
  'offset_store.c', 'outcomes.c', 'parked.c', 'rebalance.c', 'records.c', 'refuse.c',
  'retention.c', 'subscriptions.c', 'sync.c', 'votes.c',
  include_directories: root, dependencies: [coordinator_common_dep, protocol_dep])
coordinator_dep = declare_dependency(link_with: coordinator_lib, include_directories: root,
  dependencies: [coordinator_common_dep, protocol_dep])
