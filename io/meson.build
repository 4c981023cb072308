# The real implementations of the seams. A simulation links io_pure_dep and its own file, clock and
# random instead.
io_pure_lib = static_library('io_pure', 'config_file.c', 'file_copy.c', 'file_whole.c',
  'host_name.c', 'java_options.c', 'kept_files.c', 'service_memory.c', 'threads.c', 'work_watch.c',
  include_directories: root,
  dependencies: base_dep)
io_pure_dep = declare_dependency(link_with: io_pure_lib, dependencies: base_dep)
io_lib = static_library('io', 'clock.c', 'crash_report.c', 'file.c', 'file_watch.c',
  'log_output.c', 'process.c', 'random.c', 'resolver.c', include_directories: root,
  dependencies: base_dep)
io_dep = declare_dependency(link_with: [io_lib, io_pure_lib], dependencies: base_dep)
