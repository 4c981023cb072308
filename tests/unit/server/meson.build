foreach name : ['machine', 'memory_budget', 'seccomp']
  test('server_' + name, executable('test_server_' + name, 'test_' + name + '.c',
    dependencies: [broker_dep, check]), suite: ['unit', 'broker'], protocol: 'tap')
endforeach
