storage_support = static_library('storage_support', 'support.c',
  dependencies: [storage_dep, io_dep, check])
foreach name : ['checkpoint', 'file', 'kept_records', 'log_dir', 'log_recovery', 'log_retention',
  'log_time', 'log_writer', 'partition_log', 'producer_snapshot', 'producer_state', 'remote',
  'batch_filter', 'journal_timing', 'service_memory', 'sweep',
  'thread_pool', 'threads']
  test(name, executable('test_' + name, 'test_' + name + '.c', link_with: storage_support,
    dependencies: [storage_dep, io_dep, check]), suite: ['unit', 'storage'], protocol: 'tap',
    timeout: 120)
endforeach
# These run on the simulated disk.
foreach name : ['delay_schedule', 'journal_move', 'journal_scripts', 'journal_sizes',
    'log_cleaner', 'log_crash', 'log_flips', 'log_gaps', 'log_gathering',
    'log_transactions', 'log_unread', 'many_producers', 'problems', 'replay_flips', 'sim_disk',
    'sim_image']
  test(name, executable('test_' + name, 'test_' + name + '.c',
    dependencies: [sim_io_dep, storage_dep, check]),
    suite: ['unit', 'storage'], protocol: 'tap', timeout: 120,
    env: name in ['log_crash', 'log_transactions'] ? one_leak_check : [])
endforeach
foreach name : ['journal', 'journal_erase']
  test(name, executable('test_' + name, 'test_' + name + '.c', 'journal_fixture.c',
    dependencies: [sim_io_dep, storage_dep, check]),
    suite: ['unit', 'storage'], protocol: 'tap', timeout: 120)
endforeach
test('log_direct', executable('test_log_direct', 'test_log_direct.c',
  dependencies: [sim_io_dep, storage_dep, check], link_args: ['-Wl,--wrap=file_write']),
  suite: ['unit', 'storage'], protocol: 'tap')
test('io_errors', executable('test_io_errors', 'test_io_errors.c',
  dependencies: [sim_io_dep, storage_dep, check], link_args: ['-Wl,--wrap=file_write']),
  suite: ['unit', 'storage'], protocol: 'tap', timeout: 120)
test('power_cuts', executable('test_power_cuts', 'test_power_cuts.c', '../../sim/log_oracle.c',
  dependencies: [sim_io_dep, storage_dep, check]),
  suite: ['unit', 'storage'], protocol: 'tap', timeout: 120, env: one_leak_check)
test('rounds', executable('test_rounds', 'test_rounds.c',
  dependencies: [sim_io_dep, storage_dep, check], link_args: ['-Wl,--wrap=file_read']),
  suite: ['unit', 'storage'], protocol: 'tap', timeout: 120, env: one_leak_check)
test('checkpoint_store', executable('test_checkpoint_store', 'test_checkpoint_store.c',
  dependencies: [sim_io_dep, storage_dep, check]),
  suite: ['unit', 'storage'], protocol: 'tap', timeout: 120, env: one_leak_check)
test('write_pacer', executable('test_write_pacer', 'test_write_pacer.c',
  dependencies: [sim_io_dep, storage_dep, check], link_args: ['-Wl,--wrap=file_write_back']),
  suite: ['unit', 'storage'], protocol: 'tap')
test('paced_removal', executable('test_paced_removal', 'test_paced_removal.c',
  link_with: storage_support, dependencies: [storage_dep, io_dep, check],
  link_args: ['-Wl,--wrap=file_truncate,--wrap=file_sync_directory']),
  suite: ['unit', 'storage'], protocol: 'tap', timeout: 120)
