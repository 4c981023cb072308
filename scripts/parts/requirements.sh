# shellcheck shell=bash
# What the build needs, how to detect it, and its package on each system. Sourced by common.sh.

# KIND   NAME            apt                   dnf                 pacman
REQUIREMENTS='
compiler cc              gcc                   gcc                 gcc
header   stdio.h         libc6-dev             glibc-devel         glibc
program  meson           meson                 meson               meson
program  ninja           ninja-build           ninja-build         ninja
program  pkg-config      pkg-config            pkgconf-pkg-config  pkgconf
program  python3         python3               python3             python
module   libevent_extra  libevent-dev          libevent-devel      libevent
module   jansson         libjansson-dev        jansson-devel       jansson
module   liblz4          liblz4-dev            lz4-devel           lz4
module   libzstd         libzstd-dev           libzstd-devel       zstd
module   snappy          libsnappy-dev         snappy-devel        snappy
module   zlib            zlib1g-dev            zlib-devel          zlib
module   libisal         libisal-dev           isa-l-devel         isa-l
module   libssl          libssl-dev            openssl-devel       openssl
module   libpcre2-8      libpcre2-dev          pcre2-devel         pcre2
header   uthash.h        uthash-dev            uthash-devel        uthash
module   libxxhash       libxxhash-dev         xxhash-devel        xxhash
module   libcurl         libcurl4-openssl-dev  libcurl-devel       curl
module   krb5-gssapi     libkrb5-dev           krb5-devel          krb5
module   libutf8proc     libutf8proc-dev       utf8proc-devel      libutf8proc
module   yaml-0.1        libyaml-dev           libyaml-devel       libyaml
module   expat           libexpat1-dev         expat-devel         expat
library  libseccomp.so.2 libseccomp2           libseccomp          libseccomp'

# The build works without these, so they alone never cause a question for a password.
OPTIONAL_PROGRAMS=(ccache)
[ "$CONSOLE" = false ] || OPTIONAL_PROGRAMS+=(esbuild)

has_apt() { command -v apt-get >/dev/null && command -v dpkg-query >/dev/null; }

# is_present KIND NAME
is_present() {
  # shellcheck disable=SC2086 # CC and the flags may have several words
  case $1 in
    compiler) ${CC:-$2} --version ;;
    header) ${CC:-cc} ${CPPFLAGS:-} ${CFLAGS:-} -E -x c - <<<"#include <$2>" ;;
    program) command -v "$2" ;;
    module) pkg-config --exists "$2" ;;
    library) "$PYTHON" -S -c "import ctypes; ctypes.CDLL('$2')" ;;
  esac >/dev/null 2>&1
}

# install_build_packages [DEBIAN PACKAGE..]: what the build lacks, and these. If apt cannot install
# it, ends with the command that does.
install_build_packages() {
  local kind name deb rpm arch names=() debs=() rpms=() arches=() optional=()
  while read -r kind name deb rpm arch; do
    [ -z "$kind" ] || is_present "$kind" "$name" ||
      names+=("$name") debs+=("$deb") rpms+=("$rpm") arches+=("$arch")
  done <<<"$REQUIREMENTS"
  for name in "${OPTIONAL_PROGRAMS[@]}"; do
    is_present program "$name" || optional+=("$name")
  done
  if [ ${#names[@]} -gt 0 ] && ! { has_apt && { [ $EUID = 0 ] || is_present program sudo; }; }; then
    die "the build needs ${names[*]}. Install them as root:
  Debian, Ubuntu:  apt-get install ${debs[*]}
  Fedora, RHEL:    dnf install ${rpms[*]}
  Arch:            pacman -S --needed ${arches[*]}"
  fi
  install_packages "${debs[@]}" "$@"
  if [ ${#optional[@]} -gt 0 ] && has_apt && { [ $EUID = 0 ] || sudo -n true 2>/dev/null; }; then
    (install_packages ca-certificates "${optional[@]}") || true
  fi
}
