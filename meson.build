project('ottla', 'c',
  version: '0.8.0-dev',
  license: 'Apache-2.0',
  meson_version: '>=1.0',
  default_options: [
    'c_std=gnu2x', # C23, by the name that Debian's Meson and GCC know
    'warning_level=3',
    'buildtype=debugoptimized',
    'b_pie=true',
    'b_ndebug=false',
  ])

# Only warnings that both compilers know; what one lacks is dropped by get_supported_arguments.
cc = meson.get_compiler('c')
add_project_arguments(cc.get_supported_arguments(
  '-Wshadow', '-Wconversion', '-Wno-sign-conversion', '-Wstrict-prototypes', '-Wmissing-prototypes',
  '-Wpointer-arith', '-Wcast-qual', '-Wwrite-strings', '-Wundef', '-Wvla', '-Wformat=2',
  '-Wimplicit-fallthrough', '-Wno-missing-field-initializers', '-Wno-pedantic',
  '-fno-strict-aliasing', '-fstack-protector-strong', '-fstack-clash-protection',
  '-fcf-protection', '-fno-common', '-fvisibility=hidden'), language: 'c')
if cc.get_id() == 'clang'
  # Unlike gcc, clang does not accept the comments that mark the fall-throughs of uthash's macros.
  add_project_arguments('-Wno-implicit-fallthrough', language: 'c')
  # Its -Wconversion also applies C++'s rules to the enumerations that name constants.
  add_project_arguments('-Wno-enum-float-conversion', '-Wno-enum-enum-conversion', language: 'c')
endif
add_project_arguments('-D_GNU_SOURCE', language: 'c')
if get_option('planted')
  add_project_arguments('-DOTTLA_PLANTED', language: 'c')
endif
if get_option('optimization') in ['2', '3'] and get_option('b_sanitize') == 'none'
  add_project_arguments('-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=2', language: 'c')
endif
add_project_link_arguments(cc.get_supported_link_arguments(
  '-Wl,-z,relro', '-Wl,-z,now', '-Wl,-z,noexecstack', '-Wl,--build-id'), language: 'c')
# A linker may know this format although the C library cannot load it.
if cc.get_define('__GLIBC_MINOR__', prefix: '#include <features.h>').version_compare('>=36')
  add_project_link_arguments(cc.get_supported_link_arguments('-Wl,-z,pack-relative-relocs'),
    language: 'c')
endif

# For code that no record passes. This level compiles much faster, and keeps _FORTIFY_SOURCE.
quick_to_compile = get_option('optimization') in ['2', '3'] ? ['optimization=g'] : []

python = find_program('python3')
root = include_directories('.')
threads = dependency('threads')
libevent = dependency('libevent_core')
libevent_extra = dependency('libevent_extra')
libevent_pthreads = dependency('libevent_pthreads')
jansson = dependency('jansson')
isal = dependency('libisal')
lz4 = dependency('liblz4')
zstd = dependency('libzstd')
snappy = dependency('snappy')
# The shared Snappy loads the whole C++ library, which slows every start and takes a megabyte.
if not meson.is_cross_build() and get_option('b_sanitize') == 'none'
  static_snappy = declare_dependency(dependencies: snappy.partial_dependency(compile_args: true),
    link_args: ['-l:libsnappy.a', '-l:libstdc++.a'])
  if cc.has_function('snappy_compress', dependencies: static_snappy, args: ['-fPIE', '-pie'])
    snappy = static_snappy
  endif
endif
zlib = dependency('zlib')
# Only the header is used, so the binary does not depend on the library.
xxhash = dependency('libxxhash').partial_dependency(compile_args: true)
pcre2 = dependency('libpcre2-8')
check = dependency('check', required: get_option('tests'))

subdir('base')
subdir('io')
foreach part : ['protocol', 'security', 'raft', 'storage', 'broker']
  subdir(part)
endforeach
subdir('schema')
subdir('client')
subdir('features')
subdir('server')
subdir('cli/takeover')
subdir('cli')
subdir('console')
# Runs at every build, and rewrites its output only if the commit has changed.
build_commit = vcs_tag(input: 'cli/build_commit.c.in', output: 'build_commit.c', fallback: '',
  command: ['sh', meson.project_source_root() / 'cli/build_commit.sh', meson.project_source_root()])
program_deps = [cli_dep, takeover_dep, registry_dep, server_dep, feature_deps]
# All of the program but its entry point, which a fuzz target replaces.
program_dep = declare_dependency(dependencies: program_deps, link_whole: [
  static_library('services', cli_record_sources, http_api_sources, rest_proxy_sources,
    'server/feature_list.c', console_sources, version_header, build_commit,
    dependencies: program_deps),
  static_library('commands', cli_sources, version_header, dependencies: program_deps,
    override_options: quick_to_compile)])
executable('ottla', 'cli/main.c', dependencies: program_dep, install: true)
subdir('packaging')
if get_option('tests')
  subdir('tests')
endif
