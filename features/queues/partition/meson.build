# The share partition: a pure state machine.
share_partition_dep = declare_dependency(dependencies: share_dep,
  link_with: static_library('share_partition', 'acknowledgements.c', 'partition.c', 'records.c',
    'thinning.c', 'window.c', dependencies: [share_dep, xxhash]))
