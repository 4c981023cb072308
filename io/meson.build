# The real implementations of the seams. A simulation links io_pure_dep and its own file, clock and
# random instead.
problem_kinds_h = custom_target('problem_kinds_h', output: 'problem_kinds.h',
  input: ['catalogue.py', 'problems.ini'], command: [python, '@INPUT0@', 'header', '@OUTPUT@'])
problem_kinds_c = custom_target('problem_kinds_c', output: 'problem_kinds.c',
  input: ['catalogue.py', 'problems.ini'], command: [python, '@INPUT0@', 'source', '@OUTPUT@'])
io_pure_lib = static_library('io_pure', 'acl_host.c', 'config_file.c', 'file_copy.c',
  'file_whole.c', 'host_name.c', 'java_options.c', 'kept_files.c', 'problems.c', 'service_memory.c',
  'threads.c', 'work_watch.c', problem_kinds_h, problem_kinds_c, include_directories: root,
  dependencies: base_dep)
io_pure_dep = declare_dependency(link_with: io_pure_lib, sources: problem_kinds_h,
  dependencies: base_dep)
io_lib = static_library('io', 'clock.c', 'crash_report.c', 'file.c', 'file_watch.c',
  'log_output.c', 'process.c', 'random.c', 'resolver.c', problem_kinds_h, include_directories: root,
  dependencies: base_dep)
io_dep = declare_dependency(link_with: [io_lib, io_pure_lib], sources: problem_kinds_h,
  dependencies: base_dep)
