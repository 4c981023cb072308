controller_world = static_library('controller_world', 'world.c',
  dependencies: [controller_dep, check])
foreach name : [
  'alter_configs', 'auto_create', 'brokers', 'cordon', 'create_partitions', 'create_topics',
  'capacity', 'delete_topics', 'group_change', 'mirrors', 'moves', 'placement', 'voters',
]
  test(name, executable('test_controller_' + name, 'test_' + name + '.c',
    link_with: controller_world, dependencies: [controller_dep, io_dep, check]),
    suite: ['unit', 'broker'], protocol: 'tap')
endforeach
