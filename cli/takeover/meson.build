# Above the broker and the ZooKeeper client; only cli/ uses it.
takeover_lib = static_library('takeover',
  'catalog.c',
  'files.c',
  'kafka_dir.c',
  'kafka_metadata.c',
  'kraft_log.c',
  'log_import.c',
  'manifest.c',
  'segments.c',
  'settings.c',
  'share_state.c',
  'staging.c',
  'takeover.c',
  'workspace.c',
  'znodes.c',
  'zookeeper_mode.c',
  include_directories: root, dependencies: [broker_dep, client_dep])
takeover_dep = declare_dependency(link_with: takeover_lib, dependencies: [broker_dep, client_dep])
