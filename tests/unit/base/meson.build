foreach name : ['arena', 'block', 'buffer', 'histogram', 'losses',
  'memory_cache', 'utf8', 'uuid', 'view']
  test(name, executable('test_' + name, 'test_' + name + '.c',
    dependencies: [base_dep, check]), suite: ['unit', 'base'], protocol: 'tap')
endforeach
test('bounds', executable('test_bounds', 'test_bounds.c', dependencies: [base_dep, check]),
  suite: ['asan', 'base'], protocol: 'tap')
