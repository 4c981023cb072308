# What `meson install` and the Debian package contain besides the program.
prefix = get_option('prefix')
install_dirs = {}
foreach name : ['bindir', 'datadir', 'mandir', 'sysconfdir']
  install_dirs += {name: prefix / get_option(name)}
endforeach

configure_file(input: 'ottla.service.in', output: 'ottla.service', configuration: install_dirs,
  install_dir: 'lib/systemd/system')
install_data('ottla.sysusers', rename: 'ottla.conf', install_dir: 'lib/sysusers.d')
meson.add_install_script('install', install_dirs['bindir'], install_dirs['datadir'],
  install_dirs['mandir'], install_dirs['sysconfdir'])
