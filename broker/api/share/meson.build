share_sources = files('../../../features/queues/api/acquire.c', '../../../features/queues/api/examine.c', '../../../features/queues/api/fetch.c', '../../../features/queues/api/fetch_request.c', '../../../features/queues/api/fetch_response.c',
  'gaps.c', '../../../features/queues/api/skip_record.c', 'state_requests.c', '../../../features/queues/api/wakeup.c')
share_deps = [share_dep]
