share_sources = files('acquire.c', 'dead_letters.c', 'fetch.c', 'fetch_request.c',
  'fetch_response.c', 'leader.c', 'session.c', 'share_shard.c', 'state_call.c', 'state_host.c',
  'state_messages.c', 'state_requests.c')
share_deps = [share_dep]
