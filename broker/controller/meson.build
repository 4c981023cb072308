# Pure: the commands that change the metadata. Randomness comes from io's seam, so a simulation
# links its own.
controller_lib = static_library('controller',
  'acls.c', 'alter_configs.c', 'auto_create.c', 'broker_change.c', 'brokers.c', 'command.c',
  'capacity.c',
  'create_partitions.c', 'create_topics.c', 'delete_topics.c', 'moves.c', 'placement.c',
  'name_case.c', 'producer_ids.c', 'state_topics.c', 'topic_change.c', 'topic_plan.c', 'voters.c',
  'client_quotas.c', 'group_change.c', 'store_change.c', 'mirrors.c', 'mirror_updates.c',
  include_directories: root, dependencies: [authorizer_dep, quota_dep])
controller_dep = declare_dependency(link_with: controller_lib,
  dependencies: [authorizer_dep, quota_dep])
