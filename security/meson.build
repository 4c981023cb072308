# TLS, key stores and SASL mechanisms, for the broker and the tools. OpenSSL, libcurl and Kerberos
# are loaded at run time (library.h), so only their headers are used here.
security_needs = [io_dep, jansson, pcre2, threads]
foreach name : ['libssl', 'libcurl', 'krb5-gssapi']
  security_needs += dependency(name).partial_dependency(compile_args: true, includes: true)
endforeach
security_lib = static_library('security',
  'failure.c',
  'jaas.c',
  'java/providers.c',
  'java/regex.c',
  'java/regex_sets.c',
  'java/regex_syntax.c',
  'jks.c',
  'kerberos/client.c',
  'kerberos/gss.c',
  'kerberos/rules.c',
  'kerberos/server.c',
  'key_store.c',
  'library.c',
  'oauth/client.c',
  'oauth/endpoint.c',
  'oauth/jwks.c',
  'oauth/jwt.c',
  'oauth/key_cache.c',
  'oauth/server.c',
  'openssl.c',
  'pem.c',
  'plain.c',
  'sasl.c',
  'scram.c',
  'scram_client.c',
  'scram_server.c',
  'setting.c',
  'subject.c',
  'tls_context.c',
  'tls_stream.c',
  include_directories: root, dependencies: security_needs)
security_dep = declare_dependency(link_with: security_lib, include_directories: root,
  dependencies: security_needs)
