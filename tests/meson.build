# For programs with hundreds of cases, where a leak check after each fork takes most of the time.
one_leak_check = get_option('b_sanitize') == 'none' ? [] : ['CK_FORK=no']
fs = import('fs')
subdir('unit')
foreach part : ['sim', 'tidy', 'golden', 'scripts']
  if fs.exists(part / 'meson.build')
    subdir(part)
  endif
endforeach
if get_option('fuzz')
  subdir('fuzz')
endif
