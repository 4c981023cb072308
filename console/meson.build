# Only the ottla program links the console, so tests and simulators build without Node.js.
console_sources = []
if get_option('console')
  foreach name : ['node', 'npm']
    if not find_program(name, required: false).found()
      warning('The web console needs ' + name + '. Install it, or set -Dconsole=false.')
    endif
  endforeach
  console_sources += custom_target('console', input: 'embed.py',
    output: ['console_files.c', 'console-licenses.txt'], depfile: 'console_files.d',
    command: [python, '-B', '@INPUT@', '@PRIVATE_DIR@', '@OUTPUT@', '@DEPFILE@'],
    install: true, install_dir: [false, get_option('datadir') / 'doc/ottla'])[0]
endif
