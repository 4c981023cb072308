# For programs with hundreds of cases, where a leak check after each fork takes most of the time.
one_leak_check = get_option('b_sanitize') == 'none' ? [] : ['CK_FORK=no']
fs = import('fs')
# The simulated disk and clock, which take the place of those in io/.
sim_io_dep = declare_dependency(link_whole: static_library('sim_io', 'sim/sim_clock.c',
  'sim/sim_disk.c', 'sim/sim_file.c', 'sim/sim_image.c', dependencies: storage_dep))
subdir('unit')
foreach part : ['sim', 'tidy', 'golden', 'scripts']
  if fs.exists(part / 'meson.build')
    subdir(part)
  endif
endforeach
if get_option('fuzz')
  subdir('fuzz')
endif
