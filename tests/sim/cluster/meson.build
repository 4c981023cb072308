# The broker's own code with simulated loops, sockets, disks and clocks in place of the real ones:
# what is defined here is not taken from the libraries.
sim_cluster = executable('sim_cluster',
  'acceptor.c', 'admin.c', 'caller.c', 'checks/check.c', 'checks/check_blocks.c',
  'checks/check_losses.c', 'checks/check_members.c', 'checks/check_steps.c',
  'checks/check_strays.c', 'clients.c', 'committer.c', 'consumer.c', 'faults.c', 'loop.c', 'main.c',
  'dirs.c', 'member.c', 'model.c', 'mover.c', 'network.c', 'node.c', 'producer.c', 'settings.c',
  'checks/check_batches.c', 'losses/copies.c', 'losses/elector.c', 'losses/limits.c',
  'losses/lost_records.c', 'losses/absent_disk.c', 'corruption/lost_writes.c',
  'topics/topic_writer.c', 'corruption/older_files.c',
  'choices.c', 'choice_table.c', 'transport.c', 'voters.c', 'witness.c', 'workers.c', 'world.c',
  'checks/check_compaction.c', 'compaction/keyed_writer.c', '../log_oracle.c',
  'delay/delay_model.c', 'delay/delay_writer.c',
  'caching/caching.c', 'losses/lost_majority.c', 'losses/readers.c', 'waits.c',
  'checks/check_removals.c', 'reassignment/stale_leader.c',
  'balance/operator.c', 'links/broken_link.c', 'links/cards.c', 'links/full_links.c',
  'checks/check_records.c', 'copies/importer.c', 'copies/restorer.c', 'corruption/bit_flips.c',
  'checks/check_histories.c', 'checks/check_metadata.c', 'checks/check_runs.c',
  'checks/check_reads.c', 'checks/check_recovery.c', 'remote/check_remote.c', 'remote/sim_store.c',
  'losses/lost_controllers.c', '../../../cli/recover.c', '../../../cli/recover_log.c',
  '../../../cli/recover_quorum.c', '../../../cli/format_voters.c',
  'rollback/two_histories.c', 'rollback/rollback.c', 'rollback/scenario.c',
  'journals.c', 'retention/missed_records.c', 'retention/trimmed_topic.c',
  'size/large_cluster.c',
  'snapshots.c', 'transactions/auditor.c', 'transactions/ledger.c', 'transactions/processor.c',
  'transactions/late_markers.c', 'late/late_node.c', 'late/lateness.c', 'late/requests.c',
  link_args: ['-Wl,--wrap=partition_log_append', '-Wl,--wrap=journal_submit_all',
    '-Wl,--wrap=log_writer_submit', '-Wl,--wrap=group_window_release',
    '-Wl,--wrap=log_writer_submit_read', '-Wl,--wrap=log_writer_submit_placed',
    '-Wl,--wrap=group_members_apply', '-Wl,--wrap=log_dir_discard_partition',
    '-Wl,--wrap=log_dir_rename_discarded', '-Wl,--wrap=raft_step',
    '-Wl,--wrap=journal_loss_clear', '-Wl,--wrap=held_batches_apply',
    '-Wl,--wrap=install_take', '-Wl,--wrap=group_loss_begin',
    '-Wl,--wrap=metadata_snapshot_consider', '-Wl,--wrap=histories_own_claim',
    '-Wl,--wrap=peers_send', '-Wl,--wrap=group_propose', '-Wl,--wrap=producer_state_check',
    '-Wl,--wrap=producer_state_propose', '-Wl,--wrap=in_sync_begin',
    '-Wl,--wrap=journal_mark', '-Wl,--wrap=log_dir_complete', '-Wl,--wrap=confirms_ready',
    '-Wl,--wrap=group_loss_lets_pass', '-Wl,--wrap=group_loss_is_over',
    '-Wl,--wrap=group_loss_none', '-Wl,--wrap=group_move_note', '-Wl,--wrap=group_confirm',
    '-Wl,--wrap=replicas_change', '-Wl,--wrap=disk_waits_hold', '-Wl,--wrap=block_unref',
    '-Wl,--wrap=store_url_open', '-Wl,--wrap=thread_pool_submit', '-Wl,--wrap=thread_pool_stop',
    '-Wl,--wrap=tier_log_appended', '-Wl,--wrap=local_tier_trim', '-Wl,--wrap=metadata_restore_topic',
    '-Wl,--wrap=write_cache_append', '-Wl,--wrap=journal_open',
    '-Wl,--wrap=checkpoint_store_remove', '-Wl,--wrap=log_dir_each_partition',
    '-Wl,--wrap=unsaved_allow', '-Wl,--wrap=cluster_image_number',
    '-Wl,--wrap=group_removal_begin', '-Wl,--wrap=move_record_add',
    '-Wl,--wrap=move_epoch_allows_target', '-Wl,--wrap=metadata_rounds_init',
    '-Wl,--wrap=replicas_raft_message',
    '-Wl,--wrap=group_step', '-Wl,--wrap=placed_boot_restore',
    '-Wl,--wrap=controller_end_move', '-Wl,--wrap=partition_append', '-Wl,--wrap=node_call',
    '-Wl,--wrap=topic_log_open', '-Wl,--wrap=group_open',
    '-Wl,--wrap=dir_names_clear_unknown', '-Wl,--wrap=memory_budget_divide',
    '-Wl,--wrap=partition_dir_owner', '-Wl,--wrap=gap_report',
    '-Wl,--wrap=disk_cuts_apply'],
  dependencies: [sim_io_dep, server_dep, backup_dep, balance_dep, mqtt_dep, queues_dep])
# The same seed is the same run: traces of two runs are compared before many seeds are tried.
test('sim_cluster', sim_cluster, args: ['1', '1000'], suite: ['sim', 'cluster'], timeout: 900)
test('sim_choices', sim_cluster, args: ['--unmet', '1', '1000'], suite: ['sim', 'cluster'])
test('sim_cluster_tiers', sim_cluster, args: ['--tiers', '1', '150'], suite: ['sim', 'cluster'],
  timeout: 900)
test('sim_cluster_balance', sim_cluster, args: ['--balance', '1', '150'], suite: ['sim', 'cluster'],
  timeout: 900)
test('sim_cluster_caching', sim_cluster, args: ['--caching', '1', '150'], suite: ['sim', 'cluster'],
  timeout: 900)
test('sim_cluster_cached_pairs', sim_cluster, args: ['--replicas=2', '--caching', '1', '60'],
  suite: ['sim', 'cluster'], timeout: 900)
test('sim_cluster_moves', sim_cluster, args: ['--moves', '1', '500'], suite: ['sim', 'cluster'],
  timeout: 900)
test('sim_cluster_late', sim_cluster, args: ['--late', '1', '2000'], suite: ['sim', 'cluster'],
  timeout: 900)
test('sim_cluster_full_links', sim_cluster, args: ['--full-links', '1', '2000'],
  suite: ['sim', 'cluster'], timeout: 1800)
test('sim_cluster_large', sim_cluster, args: ['--nodes', '200', '1', '2'],
  suite: ['sim', 'cluster'], timeout: 1800)
