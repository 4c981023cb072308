# Users link io_dep too, or a simulation's files in its place.
storage_lib = static_library('storage',
  'checkpoint.c',
  'journal.c', 'journal_flush.c', 'journal_format.c', 'journal_frame.c', 'journal_groups.c',
  'journal_reader.c', 'journal_ring.c', 'journal_scan.c', 'journal_space.c', 'journal_write.c',
  'kept_records.c',
  'log_clean.c', 'log_dir.c', 'log_direct.c', 'log_epochs.c', 'log_index.c', 'log_open.c',
  'log_prefetch.c', 'log_read.c', 'log_read_pool.c', 'log_recover.c', 'log_scan.c', 'log_tail.c',
  'log_time.c', 'log_write.c', 'log_writer.c', 'partition_log.c', 'pending_deletions.c',
  'producer_state.c',
  include_directories: root, dependencies: [base_dep, protocol_dep, io_pure_dep, jansson, threads])
storage_dep = declare_dependency(link_with: storage_lib,
  dependencies: [base_dep, protocol_dep, io_pure_dep, jansson, threads])
