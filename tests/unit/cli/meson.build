test('cli_parsers', executable('test_cli_parsers', 'test_parsers.c',
  dependencies: [cli_dep, check]), suite: ['unit', 'cli'], protocol: 'tap')
test('cli_records', executable('test_cli_records', 'test_records.c',
  dependencies: [cli_dep, check]), suite: ['unit', 'cli'], protocol: 'tap')
