foreach name : ['config', 'describe', 'environment', 'listeners', 'properties', 'sources',
    'topic_config', 'topic_name', 'value']
  test(name, executable('test_config_' + name, 'test_' + name + '.c',
    dependencies: [config_dep, check]), suite: ['unit', 'broker'], protocol: 'tap',
    env: ['OTTLA_TEST_DATA=' + meson.current_source_dir()])
endforeach
test('configuration_page_is_current', find_program('test_docs.sh'),
  args: [meson.project_source_root()], suite: ['unit', 'broker'])
test('key_status_matches_the_code', python,
  args: ['-B', files('test_key_status.py'), meson.project_source_root()], suite: ['unit', 'broker'])
test('moves_are_declared', python,
  args: ['-B', files('test_moves.py'), meson.project_source_root()], suite: ['unit', 'broker'])
