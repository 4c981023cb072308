# The mirror: a Kafka client of a source cluster that runs in each broker.
mirror_lib = static_library('mirror',
  version_header,
  'acl_sync.c',
  'appends.c',
  'assignment.c',
  'batches.c',
  'coordinator.c',
  'copier.c',
  'fetch.c',
  'group_sync.c',
  'memo.c',
  'service.c',
  'session.c',
  'source_positions.c',
  'topic_sync.c',
  include_directories: root, dependencies: [client_dep, config_dep, xxhash])
mirror_dep = declare_dependency(link_with: mirror_lib, dependencies: client_dep)
