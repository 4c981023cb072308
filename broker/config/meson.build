# One table of keys; the enum and the rows are made from it.
generate_keys = files('generate_keys.py')
key_inputs = [generate_keys, files('key_moves.py', 'moves.txt')]
config_keys_tsv = files('keys.tsv')
config_keys_h = custom_target('config_keys_h', output: 'keys.h',
  input: config_keys_tsv, depend_files: key_inputs,
  command: [python, generate_keys, 'header', '@INPUT@', '@OUTPUT@'])
config_keys_c = custom_target('config_keys_c', output: 'keys.c',
  input: config_keys_tsv, depend_files: key_inputs,
  command: [python, generate_keys, 'source', '@INPUT@', '@OUTPUT@'])
config_lib = static_library('config', config_keys_h, config_keys_c,
  'carried.c',
  'config.c', 'cordon.c', 'describe.c', 'endpoint.c', 'group_keys.c', 'guards.c', 'leader_keys.c',
  'environment.c', 'key_status.c', 'listener_keys.c', 'listeners.c', 'mqtt_logins.c',
  'remote/remote_keys.c',
  'settings.c', 'store_keys.c', 'topic_config.c', 'topic_name.c', 'value.c',
  'syntax/address_limit.c', 'syntax/dir_path.c', 'syntax/duration.c', 'syntax/variable_text.c',
  'remote/http_tls_keys.c', 'syntax/mqtt_access.c',
  c_args: cc.get_supported_arguments('-Wno-string-conversion'), # clang, on assert(!"text")
  include_directories: root, dependencies: [base_dep, io_pure_dep, protocol_dep, security_dep])
config_dep = declare_dependency(link_with: config_lib, include_directories: root,
  sources: config_keys_h, dependencies: [base_dep, io_pure_dep, protocol_dep, security_dep])
