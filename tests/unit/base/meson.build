foreach name : ['arena', 'block', 'buffer', 'histogram', 'losses',
  'memory_cache', 'utf8', 'uuid', 'view']
  test(name, executable('test_' + name, 'test_' + name + '.c',
    dependencies: [base_dep, check]), suite: ['unit', 'base'], protocol: 'tap')
endforeach
test('crash_report', executable('test_crash_report', 'test_crash_report.c',
  dependencies: [io_dep, check]), suite: ['unit', 'base'], protocol: 'tap')
test('bounds', executable('test_bounds', 'test_bounds.c', dependencies: [base_dep, check]),
  suite: ['asan', 'base'], protocol: 'tap')
