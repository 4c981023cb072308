group_api_sources = files('find_coordinator.c', 'group_call.c', 'group_calls.c',
  'heartbeats.c', 'offset_fetch_forward.c', 'offsets_group.c')
