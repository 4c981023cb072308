# Each folder's meson.build names its test files; one executable for one source file under test.
foreach part : ['base', 'protocol', 'security', 'raft', 'storage', 'broker', 'schema',
                'features/balance', 'features/mirror', 'features/mqtt', 'features/queues',
                'server', 'cli']
  if fs.exists(part / 'meson.build')
    subdir(part)
  endif
endforeach
