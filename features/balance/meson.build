# The balancer.
balance_needs = [broker_dep]
balance_lib = static_library('balance',
  'alter.c',
  'api/balance.c',
  'api/sample_replicas.c',
  'balancer.c',
  'describe.c',
  'feature.c',
  'model.c',
  'move_queue.c',
  'planner.c',
  'raise.c',
  'requests.c',
  'samples.c',
  'step.c',
  'warnings.c',
  dependencies: balance_needs)
balance_dep = declare_dependency(link_with: balance_lib, dependencies: balance_needs)
