# The Schema Registry.
registry_needs = [remote_registry_dep, node_security_dep, libevent, libevent_extra]
registry_lib = static_library('schema_registry',
  version_header,
  'candidate.c',
  'catalog.c',
  'content.c',
  'contracts.c',
  'names.c',
  'query.c',
  'records.c',
  'register.c',
  'registry.c',
  'resolve.c',
  'routes.c',
  'schemas.c',
  'serde.c',
  'settings.c',
  'store.c',
  'subjects.c',
  'topic.c',
  'validations.c',
  dependencies: registry_needs)
registry_dep = declare_dependency(link_with: registry_lib, dependencies: registry_needs)
