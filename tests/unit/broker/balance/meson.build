test('planner', executable('test_planner', 'test_planner.c',
  '../../../../broker/features/balance/planner.c',
  dependencies: [base_dep, check]), suite: ['unit', 'broker'], protocol: 'tap')
