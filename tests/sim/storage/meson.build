sim_storage = executable('sim_storage', 'sim_storage.c', 'world.c', 'check.c',
  dependencies: [sim_io_dep, storage_dep])
test('sim_storage', sim_storage, args: ['1', '500'], suite: ['sim', 'storage'], timeout: 300)
sim_compaction = executable('sim_compaction', 'sim_compaction.c', '../log_oracle.c',
  dependencies: [sim_io_dep, storage_dep])
test('sim_compaction', sim_compaction, args: ['1', '200'], suite: ['sim', 'storage'], timeout: 300)
