share_sources = files('acquire.c', 'examine.c', 'fetch.c', 'fetch_request.c', 'fetch_response.c',
  'gaps.c', 'skip_record.c', 'state_requests.c', 'wakeup.c')
share_deps = [share_dep]
