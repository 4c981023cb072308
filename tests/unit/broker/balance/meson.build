test('planner', executable('test_planner', 'test_planner.c',
  '../../../../broker/features/balance/planner.c',
  dependencies: [base_dep, check]), suite: ['unit', 'broker'], protocol: 'tap')
test('move_queue', executable('test_move_queue', 'test_move_queue.c', link_with: controller_world,
  dependencies: [broker_dep, check]), suite: ['unit', 'broker'], protocol: 'tap')
test('disk_plan', executable('test_disk_plan', 'test_disk_plan.c',
  '../../../../broker/features/retention/disk_plan.c',
  dependencies: [base_dep, check]), suite: ['unit', 'broker'], protocol: 'tap')
