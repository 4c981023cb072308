foreach name : ['machine', 'memory_budget', 'seccomp']
  test('server_' + name, executable('test_server_' + name, 'test_' + name + '.c',
    dependencies: [server_dep, check]), suite: ['unit', 'broker'], protocol: 'tap')
endforeach

# For tests/cluster/test_core_alone.py. It fails to link if the core calls a feature.
executable('core_alone', 'core_alone.c', dependencies: server_dep)
