# The share coordinator and the share partition: pure state machines.
share_lib = static_library('share', '../../../features/queues/partition/acknowledgements.c', 'coordinator.c', 'gaps.c', '../../../features/queues/partition/partition.c',
  '../../../features/queues/partition/records.c', 'state.c', '../../../features/queues/partition/thinning.c', '../../../features/queues/partition/window.c',
  include_directories: root, dependencies: [coordinator_common_dep, protocol_dep, xxhash])
share_dep = declare_dependency(link_with: share_lib, include_directories: root,
  dependencies: [coordinator_common_dep, protocol_dep])
