# The parts that the pure coordinator state machines share.
coordinator_common_lib = static_library('coordinator_common', 'pattern.c', 'pattern_program.c',
  'state_memory.c', 'texts.c', 'timers.c',
  include_directories: root, dependencies: [base_dep, pcre2, protocol_dep])
coordinator_common_dep = declare_dependency(link_with: coordinator_common_lib,
  include_directories: root, dependencies: [base_dep])
