# The share coordinator and the share partition: pure state machines.
share_lib = static_library('share', 'acknowledgements.c', 'coordinator.c', 'gaps.c', 'partition.c',
  'records.c', 'state.c', 'thinning.c', 'window.c',
  include_directories: root, dependencies: [coordinator_common_dep, protocol_dep, xxhash])
share_dep = declare_dependency(link_with: share_lib, include_directories: root,
  dependencies: [coordinator_common_dep, protocol_dep])
