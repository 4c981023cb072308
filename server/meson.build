# The start and stop of a node. It links no feature: only the program has feature_list.c.
seccomp_program = custom_target('seccomp_program', output: 'seccomp_program.c',
  input: 'hardening/generate_filter.py',
  command: [python, '@INPUT@', host_machine.cpu_family(), get_option('b_sanitize'), '@OUTPUT@'])

server_lib = static_library('server',
  version_header,
  seccomp_program,
  'broker.c',
  'cluster_id.c',
  'data_directory.c',
  'data_dirs.c',
  'disk_watchdog.c',
  'hardening/capabilities.c',
  'hardening/seccomp.c',
  'journal_dirs.c',
  'loop_watch.c',
  'machine.c',
  'memory_budget.c',
  'proxy_check.c',
  'quotas.c',
  'ready.c',
  'run.c',
  'storage_watch.c',
  'unmounted.c',
  'wiring.c',
  dependencies: broker_dep)
server_dep = declare_dependency(link_with: server_lib, dependencies: broker_dep)
