share_sources = files('share_shard.c', 'state_call.c', 'state_host.c', 'state_messages.c',
  'state_requests.c')
share_deps = [share_dep]
