# libFuzzer targets; see run.sh for the build that they need (clang, -Dfuzz=true).
foreach name : ['message', 'request', 'batch', 'unpack', 'legacy', 'mqtt']
  executable('fuzz_' + name, 'fuzz_' + name + '.c', dependencies: protocol_dep,
    c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
endforeach
executable('fuzz_storage', 'fuzz_storage.c', '../sim/sim_disk.c', '../sim/sim_file.c',
  '../sim/sim_image.c', '../sim/sim_clock.c', dependencies: storage_dep, c_args: '-fsanitize=fuzzer',
  link_args: '-fsanitize=fuzzer')
executable('fuzz_takeover', 'fuzz_takeover.c', dependencies: takeover_dep,
  c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
executable('fuzz_share', 'fuzz_share.c', dependencies: share_partition_dep,
  c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
executable('fuzz_delay', 'fuzz_delay.c', '../../storage/delay/schedule_format.c',
  dependencies: protocol_dep, c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
executable('fuzz_mirror', 'fuzz_mirror.c', '../../features/mirror/copy/batches.c',
  dependencies: protocol_dep, c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
executable('fuzz_remote', 'fuzz_remote.c', '../../features/backup/catalog.c',
  '../../broker/store/aws_credentials.c', '../../broker/store/store_http.c',
  '../../broker/store/azure_credentials.c', '../../broker/store/credentials.c',
  '../../broker/store/xml.c', dependencies: [config_dep, storage_dep],
  c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
executable('fuzz_config', 'fuzz_config.c', dependencies: config_dep, c_args: '-fsanitize=fuzzer',
  link_args: '-fsanitize=fuzzer')
executable('fuzz_container', 'fuzz_container.c', '../../cli/container/mounts.c',
  '../../cli/container/topic_list.c', '../../cli/redpanda/broker_keys.c',
  '../../cli/redpanda/start_flags.c', '../../cli/redpanda/yaml_props.c',
  dependencies: [config_dep, provision_dep],
  c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
executable('fuzz_cli', 'fuzz_cli.c', dependencies: cli_dep, c_args: '-fsanitize=fuzzer',
  link_args: '-fsanitize=fuzzer')
executable('fuzz_stores', 'fuzz_stores.c', dependencies: node_security_dep,
  c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
executable('fuzz_security', 'fuzz_security.c', dependencies: node_security_dep,
  c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
executable('fuzz_tokens', 'fuzz_tokens.c', dependencies: security_dep, c_args: '-fsanitize=fuzzer',
  link_args: '-fsanitize=fuzzer')
executable('fuzz_login', 'fuzz_login.c', '../../cli/format_scram.c',
  dependencies: node_security_dep, c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
executable('fuzz_http', 'fuzz_http.c', '../../features/http/security/authorization.c',
  dependencies: base_dep, c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
executable('fuzz_proxy', 'fuzz_proxy.c', '../../broker/net/proxy/header.c', dependencies: base_dep,
  c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
executable('fuzz_stacks', 'fuzz_stacks.c', '../../cli/redpanda/rpk_format.c',
  '../../features/http/metrics/exposition.c', '../../features/http/metrics/jmx/exporter.c',
  '../../features/http/metrics/jmx/families.c', '../../features/http/metrics/jmx/naming.c',
  '../../features/http/metrics/jmx/rules.c', dependencies: [cli_dep, node_security_dep, yaml],
  c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
executable('fuzz_acls', 'fuzz_acls.c', '../../broker/api/security/message_walk.c',
  dependencies: [authorizer_dep, node_security_dep, jansson], c_args: '-fsanitize=fuzzer',
  link_args: '-fsanitize=fuzzer')
executable('fuzz_search', 'fuzz_search.c', '../../features/http_api/exchange.c',
  '../../features/http_api/search/filter.c',
  dependencies: [cli_dep, libevent, libevent_extra], c_args: '-fsanitize=fuzzer',
  link_args: '-fsanitize=fuzzer')
foreach name : ['avro_schema', 'avro_data', 'json_schema', 'json_data', 'proto_text',
    'proto_descriptor', 'proto_data']
  executable('fuzz_' + name, 'fuzz_' + name + '.c', 'schema_harness.c', dependencies: schema_dep,
    c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
endforeach
executable('fuzz_registry', 'fuzz_registry.c', dependencies: registry_dep,
  c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
executable('fuzz_provision', 'fuzz_provision.c', '../../cli/dev/fault_json.c',
  dependencies: provision_dep, c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
# The whole broker, which starts and stops many times in one process.
foreach name : ['broker', 'peer']
  executable('fuzz_' + name, 'fuzz_' + name + '.c', 'broker_harness.c', 'broker_input.c',
    'broker_mutator.c', dependencies: program_dep,
    c_args: ['-fsanitize=fuzzer', '-DWORLD_SCRIPT="@0@/world.py"'.format(meson.current_source_dir())],
    link_args: ['-fsanitize=fuzzer', '-Wl,--wrap=log_output_start',
      '-Wl,--wrap=log_output_finish', '-Wl,--wrap=crash_report_install'])
endforeach
