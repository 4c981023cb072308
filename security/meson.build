# TLS, key stores and SASL mechanisms, for the broker and the tools. OpenSSL is loaded at run time (openssl.h).
openssl_headers = dependency('libssl').partial_dependency(compile_args: true, includes: true)
security_lib = static_library('security',
  'failure.c',
  'jaas.c',
  'jks.c',
  'key_store.c',
  'openssl.c',
  'pem.c',
  'plain.c',
  'sasl.c',
  'scram.c',
  'scram_client.c',
  'scram_server.c',
  'tls_context.c',
  'tls_stream.c',
  include_directories: root, dependencies: [io_dep, openssl_headers, threads])
security_dep = declare_dependency(link_with: security_lib, include_directories: root,
  dependencies: [io_dep, openssl_headers, threads])
