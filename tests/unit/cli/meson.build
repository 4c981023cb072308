test('cli_parsers', executable('test_cli_parsers', 'test_parsers.c',
  dependencies: [cli_dep, check]), suite: ['unit', 'cli'], protocol: 'tap')
test('cli_doctor', executable('test_cli_doctor', 'test_doctor.c',
  '../../../broker/diagnostics/load_ring.c', '../../../broker/diagnostics/slow_requests.c',
  dependencies: [cli_dep, check]), suite: ['unit', 'cli'], protocol: 'tap')
test('cli_text', executable('test_cli_text', 'test_text.c',
  dependencies: [cli_dep, check]), suite: ['unit', 'cli'], protocol: 'tap')
test('cli_records', executable('test_cli_records', 'test_records.c',
  dependencies: [cli_dep, check]), suite: ['unit', 'cli'], protocol: 'tap')
