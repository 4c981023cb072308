sim_storage = executable('sim_storage', 'sim_storage.c', 'world.c', 'check.c', '../sim_disk.c',
  '../sim_file.c', '../sim_image.c', '../sim_clock.c', dependencies: storage_dep)
test('sim_storage', sim_storage, args: ['1', '500'], suite: ['sim', 'storage'], timeout: 300)
sim_compaction = executable('sim_compaction', 'sim_compaction.c', '../log_oracle.c',
  '../sim_disk.c', '../sim_file.c', '../sim_image.c', '../sim_clock.c', dependencies: storage_dep)
test('sim_compaction', sim_compaction, args: ['1', '200'], suite: ['sim', 'storage'], timeout: 300)
