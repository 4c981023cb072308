# Pure: the decisions of Kafka's StandardAuthorizer.
authorizer_lib = static_library('authorizer', 'acl_cache.c', 'acl_filter.c', 'acl_rules.c',
  'authorizer.c', include_directories: root, dependencies: [metadata_dep])
authorizer_dep = declare_dependency(link_with: authorizer_lib, dependencies: [metadata_dep])
