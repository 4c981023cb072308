# Pure: the cluster and topic images, and the records that change them.
metadata_lib = static_library('metadata',
  'change_set.c', 'cluster_image.c', 'feature_levels.c', 'image.c', 'image_apply.c', 'image_counts.c',
  'image_draft.c',
  'image_settings.c', 'image_snapshot.c', 'image_trial.c', 'metadata_record.c', 'move_record.c',
  'partition_label.c', 'record_table.c', 'replica_list.c', 'security_image.c',
  'replication_factor.c', 'snapshot_keys.c',
  'group_config.c', 'group_config_table.c', 'topic_image.c', 'topic_index.c',
  'topic_refs.c', 'mirror_image.c', 'leader_rank.c', 'lost_tails.c', 'cache/metadata_cache.c',
  include_directories: root, dependencies: [config_dep, protocol_dep])
metadata_dep = declare_dependency(link_with: metadata_lib,
  dependencies: [config_dep, protocol_dep])
