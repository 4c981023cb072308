# One folder for each part of the broker; one executable for each source file under test.
foreach part : ['config', 'controller', 'coordinator', 'net', 'peer', 'group', 'api', 'server']
  if fs.exists(part / 'meson.build')
    subdir(part)
  endif
endforeach
