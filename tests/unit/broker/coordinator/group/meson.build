coordinator_harness = static_library('coordinator_harness', 'harness.c',
  include_directories: root, dependencies: coordinator_dep)
run_script = executable('coordinator_script', 'run_script.c', 'script_requests.c',
  'script_words.c', link_with: coordinator_harness, dependencies: coordinator_dep)
coordinator_scripts = meson.project_source_root() / 'tests' / 'scripts' / 'coordinator'
foreach name : ['admin', 'all_left', 'commits', 'dynamic_members', 'failures', 'retention', 'static_members',
    'timeouts', 'transactions']
  test('coordinator_' + name, run_script, args: [coordinator_scripts / (name + '.txt')],
    suite: ['unit', 'broker'])
endforeach
sim_coordinator = executable('sim_coordinator', 'sim_coordinator.c', 'sim_clients.c',
  link_with: coordinator_harness, dependencies: coordinator_dep)
test('sim_coordinator', sim_coordinator, args: ['1', '500'], suite: ['sim', 'broker'], timeout: 300)
foreach name : ['consumer_group', 'coordinator', 'offset_store', 'records', 'timers']
  test('coordinator_' + name, executable('test_coordinator_' + name, 'test_' + name + '.c',
    link_with: coordinator_harness, dependencies: [coordinator_dep, check]),
    suite: ['unit', 'broker'], protocol: 'tap')
endforeach
test('coordinator_assignors', executable('test_coordinator_assignors', 'test_assignors.c',
  dependencies: [coordinator_dep, check]), suite: ['unit', 'broker'], protocol: 'tap')
executable('assign', 'assign.c', dependencies: coordinator_dep)
sim_groups = executable('sim_groups', 'sim_groups.c', 'sim_group_clients.c',
  dependencies: coordinator_dep)
test('sim_groups', sim_groups, args: ['1', '500'], suite: ['sim', 'broker'], timeout: 300)
