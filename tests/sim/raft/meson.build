sim_raft = executable('sim_raft',
  'main.c', 'cluster.c', 'network.c', 'disk.c', 'node.c', 'check.c', 'faults.c', 'clients.c',
  'caching.c', 'grants.c',
  dependencies: raft_dep, include_directories: root)
test('sim_raft', sim_raft, args: ['1', '1400'], suite: ['sim', 'raft'], timeout: 600)
