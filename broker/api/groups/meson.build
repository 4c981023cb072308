group_api_sources = files('find_coordinator.c', 'group_call.c', 'group_calls.c', 'topic_names.c',
  'gap_watch.c', 'log_survey.c',
  'group_watch.c', 'heartbeats.c', 'offset_fetch_forward.c', 'modern_host.c', 'offsets_group.c',
  'old_offsets.c', 'peer_lost_tails.c', 'peer_rewind.c', 'share_offsets.c', 'unread_offsets.c')
