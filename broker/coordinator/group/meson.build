# The group coordinator of one __consumer_offsets partition: a pure step machine.
coordinator_lib = static_library('coordinator',
  'added_partitions.c', 'gaps.c',
  'admin.c', 'answers.c', 'batches.c', 'census.c', 'commit.c', 'consumer_group.c', 'coordinator.c',
  'delete_offsets.c', 'dump.c', 'emit.c', 'fetch.c', 'join.c', 'last_rebalance.c', 'live.c',
  'membership.c', 'offset_store.c', 'outcomes.c', 'parked.c', 'rebalance.c', 'records.c', 'refuse.c',
  'retention.c', 'rewind.c', 'seek.c', 'subscriptions.c', 'sync.c', 'votes.c',
  'modern/assignment.c', 'modern/assignors.c', 'modern/classic_members.c', 'modern/consumer.c',
  'modern/consumer_requests.c', 'modern/group.c', 'modern/heartbeat.c', 'modern/load.c',
  'modern/log.c', 'modern/member.c', 'modern/migration.c', 'modern/offsets.c',
  'modern/reconcile.c', 'modern/record_map.c', 'modern/requests.c', 'modern/responses.c',
  'modern/subscriptions.c', 'share/admin.c', 'share/assignor.c', 'share/requests.c',
  'share/state.c', 'share/type.c', 'streams/active_tasks.c', 'streams/assignor.c',
  'streams/describe.c',
  'streams/heartbeat.c', 'streams/internal_topics.c', 'streams/response.c', 'streams/topology.c',
  'streams/type.c',
  include_directories: root, dependencies: [config_dep, coordinator_common_dep, protocol_dep])
coordinator_dep = declare_dependency(link_with: coordinator_lib, include_directories: root,
  dependencies: [config_dep, coordinator_common_dep, protocol_dep])
