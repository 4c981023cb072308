# Queues: share partitions and their sessions.
subdir('partition')
queues_needs = [consumption_dep, share_partition_dep]
queues_lib = static_library('queues',
  'api/acquire.c',
  'api/examine.c',
  'api/fetch.c',
  'api/fetch_request.c',
  'api/fetch_response.c',
  'api/skip_record.c',
  'api/waits.c',
  'api/wakeup.c',
  'dead_letters.c',
  'drop_watch.c',
  'feature.c',
  'handover.c',
  'leader.c',
  'metrics.c',
  'session.c',
  dependencies: queues_needs)
queues_dep = declare_dependency(link_with: queues_lib, dependencies: queues_needs)
