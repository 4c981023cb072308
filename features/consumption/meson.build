# The consumption archive.
consumption_needs = [http_dep]
consumption_lib = static_library('consumption',
  'events.c',
  'feature.c',
  'metrics.c',
  'writer.c',
  dependencies: consumption_needs)
consumption_dep = declare_dependency(link_with: consumption_lib, dependencies: consumption_needs)
