# The security settings of a node's listeners and outgoing connections.
node_security_lib = static_library('node_security', 'acl.c', 'audit.c', 'audit_output.c',
  'credentials.c', 'dynamic_stores.c', 'node_tls.c',
  'node_security.c', 'principal_rules.c', 'sasl_listener.c', 'sasl_settings.c',
  include_directories: root, dependencies: [metadata_dep, security_dep, pcre2])
node_security_dep = declare_dependency(link_with: node_security_lib, include_directories: root,
  dependencies: [metadata_dep, security_dep, pcre2])
