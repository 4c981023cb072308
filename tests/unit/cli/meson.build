test('cli_parsers', executable('test_cli_parsers', 'test_parsers.c',
  dependencies: [cli_dep, check]), suite: ['unit', 'cli'], protocol: 'tap')
