# Unit tests and the simulator of the share state machines.
test('share_machines', executable('test_share_machines', 'test_machines.c',
  dependencies: [share_partition_dep, check]), suite: ['unit', 'broker'], protocol: 'tap')
test('sim_share', executable('sim_share', 'sim_share.c', dependencies: share_partition_dep),
  args: ['1', '2000'], suite: ['sim', 'broker'], timeout: 600)
test('share_records', executable('test_share_records', 'test_records.c',
  dependencies: [share_partition_dep, check]), suite: ['unit', 'broker'], protocol: 'tap')
