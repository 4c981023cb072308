base_lib = static_library('base',
  'arena.c', 'base64.c', 'block.c', 'block_pool.c', 'buffer.c', 'histogram.c', 'log.c', 'losses.c',
  'memory.c', 'memory_cache.c', 'moment.c', 'planted.c', 'properties.c',
  'regex/java_sets.c', 'regex/java_syntax.c',
  'json_escape.c', 'nearest.c', 'status.c', 'utf8.c', 'uuid.c', 'view.c',
  include_directories: root, dependencies: [threads, dependency('libutf8proc')])
base_dep = declare_dependency(link_with: base_lib, include_directories: root)
