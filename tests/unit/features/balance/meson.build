test('planner', executable('test_planner', 'test_planner.c',
  '../../../../features/balance/planner.c',
  dependencies: [base_dep, check]), suite: ['unit', 'broker'], protocol: 'tap')
test('move_queue', executable('test_move_queue', 'test_move_queue.c', link_with: controller_world,
  dependencies: [balance_dep, check]), suite: ['unit', 'broker'], protocol: 'tap')
