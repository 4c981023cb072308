# Only the ottla program links the console, so tests and simulators build without esbuild.
console_sources = []
if get_option('console')
  if not find_program('esbuild', required: false).found()
    warning('The web console needs esbuild. Install it, or set -Dconsole=false.')
  endif
  console_sources += custom_target('console', input: 'embed.py',
    output: ['console_files.c', 'console-licenses.txt'], depfile: 'console_files.d',
    command: [python, '-B', '@INPUT@', '@PRIVATE_DIR@', '@OUTPUT@', '@DEPFILE@'],
    install: true, install_dir: [false, get_option('datadir') / 'doc/ottla'])[0]
endif
