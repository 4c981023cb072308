# Mirrors of other clusters.
subdir('copy')
mirror_needs = [http_dep, mirror_copy_dep]
mirror_lib = static_library('mirror',
  'api/describe_mirrors.c',
  'api/mirror_changes.c',
  'feature.c',
  'metrics.c',
  'mirrors.c',
  'runner.c',
  dependencies: mirror_needs)
mirror_dep = declare_dependency(link_with: mirror_lib, dependencies: mirror_needs)
