# The share coordinator: a pure state machine.
share_lib = static_library('share', 'coordinator.c', 'gaps.c', 'state.c',
  include_directories: root, dependencies: [coordinator_common_dep, protocol_dep, xxhash])
share_dep = declare_dependency(link_with: share_lib, include_directories: root,
  dependencies: [coordinator_common_dep, protocol_dep])
