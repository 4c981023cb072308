# Pure: the metadata image and the commands that change it. Randomness comes from io's seam, so a
# simulation links its own.
controller_lib = static_library('controller',
  'alter_configs.c', 'auto_create.c', 'broker_change.c', 'brokers.c', 'change_set.c', 'cluster_image.c', 'command.c', 'create_partitions.c',
  'create_topics.c', 'delete_topics.c',
  'image.c', 'image_apply.c', 'image_draft.c', 'image_settings.c', 'image_snapshot.c', 'metadata_record.c', 'move_record.c', 'moves.c',
  'image_trial.c', 'placement.c', 'producer_ids.c', 'replica_list.c', 'topic_change.c', 'topic_image.c',
  'topic_index.c', 'topic_plan.c', 'voters.c',
  include_directories: root, dependencies: [config_dep, protocol_dep])
controller_dep = declare_dependency(link_with: controller_lib,
  dependencies: [config_dep, protocol_dep])
