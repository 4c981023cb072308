# Client quotas: which one applies, and the usage of each client. No sockets and no clock.
quota_lib = static_library('quota', 'ledger.c', 'meter.c', 'rules.c',
  include_directories: root, dependencies: [metadata_dep, xxhash, threads])
quota_dep = declare_dependency(link_with: quota_lib, dependencies: [metadata_dep, threads])
