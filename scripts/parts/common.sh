# Shared by scripts/run and scripts/test: where things are, and how Debian packages get installed.
# Sourced, not run. Sets TOP, BUILD, CACHE, PYTHON, CONSOLE, SETUP_LOG.

TOP=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
BUILD=${OTTLA_BUILD:-$TOP/build}
CACHE=$(realpath -m "${OTTLA_CACHE:-$HOME/.cache/ottla-test}")
PYTHON=/usr/bin/python3
CONSOLE=${OTTLA_CONSOLE:-true}
SETUP_LOG=$BUILD/setup.log

# Meson finds ccache by itself and passes it relative paths, so all clones share the objects.
export CCACHE_DIR=${CCACHE_DIR:-$CACHE/ccache} CCACHE_NOHASHDIR=1
{ mkdir -p "$CCACHE_DIR" 2>/dev/null && [ -w "$CCACHE_DIR" ]; } || export CCACHE_DISABLE=1

# What it takes to build the broker.
BUILD_PACKAGES=(gcc libc6-dev meson ninja-build pkg-config python3 libevent-dev libjansson-dev
  liblz4-dev libzstd-dev libsnappy-dev zlib1g-dev libisal-dev libssl-dev libpcre2-dev uthash-dev
  libxxhash-dev libcurl4-openssl-dev libkrb5-dev libyaml-dev libexpat1-dev libseccomp2 check ccache)

say() { echo "== $*" >&2; }
die() { echo "$(basename "$0"): $*" >&2; exit 1; }

as_root() {
  if [ "$(id -u)" = 0 ]; then "$@"
  elif command -v sudo >/dev/null; then sudo "$@"
  else die "not root and no sudo: cannot run $*"; fi
}

# Appends its input to the log, and shows ninja's progress in quarters.
log_with_progress() {
  local line quarter shown=0 step='^\[([0-9]+)/([0-9]{3,})\]'
  while IFS= read -r line || [ -n "$line" ]; do
    printf '%s\n' "$line"
    [[ $line =~ $step ]] || continue
    quarter=$((4 * BASH_REMATCH[1] / BASH_REMATCH[2]))
    [ "$quarter" -le "$shown" ] || say "compiled $((25 * quarter)) %"
    shown=$quarter
  done >>"$SETUP_LOG"
}

# logged COMMAND..: the output goes to the log, whose end is shown if the command fails.
logged() {
  local before
  mkdir -p "$BUILD"
  echo "\$ $*" >>"$SETUP_LOG" || return
  before=$(wc -l <"$SETUP_LOG")
  if (set -o pipefail; "$@" </dev/null 2>&1 | log_with_progress); then return; fi
  tail -n "+$before" "$SETUP_LOG" | grep -v '^\[[0-9]*/' | tail -n 60 >&2
  say "the whole output is in $SETUP_LOG"
  return 1
}

# install_packages NAME..: installs what is missing; asks nothing, does nothing when all is there.
install_packages() {
  local name missing=()
  for name in "$@"; do
    [ "$(dpkg-query -W -f='${db:Status-Status}' "$name" 2>/dev/null)" = installed ] ||
      missing+=("$name")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  say "installing ${missing[*]}"
  logged as_root env DEBIAN_FRONTEND=noninteractive apt-get update -qq || true
  logged as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq \
    --no-install-recommends "${missing[@]}" || die "could not install ${missing[*]}"
}

# install_build_packages [NAME..]: what the build needs, and these.
install_build_packages() {
  if [ "$CONSOLE" = true ]; then set -- esbuild ca-certificates "$@"; fi
  install_packages "${BUILD_PACKAGES[@]}" "$@"
}

# build_broker DIR TARGET [MESON OPTION..]: configures once, compiles what changed.
build_broker() {
  local dir=$1 target=$2
  shift 2
  if [ ! -e "$dir/build.ninja" ]; then
    say "building in $dir, which takes some minutes; details in $SETUP_LOG"
    logged meson setup "$@" "$dir" "$TOP" || die "meson setup failed"
  fi
  logged ninja -C "$dir" "$target" || die "the build in $dir failed"
}

has_node() {
  command -v npm >/dev/null && [[ $(node --version 2>/dev/null) =~ ^v([0-9]+) ]] &&
    [ "${BASH_REMATCH[1]}" -ge 18 ]
}

# Another vendor's Node.js package may conflict with Debian's npm, so a usable one is left alone.
install_node() {
  has_node || install_packages nodejs npm ca-certificates
  has_node || die "the console's linters need Node.js 18 or later and npm first on PATH"
}

# build_product DIR TARGET [MESON OPTION..]: build_broker, with the console if CONSOLE says so.
build_product() {
  local built=false
  [[ $CONSOLE = true || $CONSOLE = false ]] || die "OTTLA_CONSOLE is true or false"
  if [ -e "$1/build.ninja" ]; then
    ninja --quiet -C "$1" build.ninja >/dev/null || true # an old directory learns the option
    if grep -q console_files "$1/build.ninja"; then built=true; fi
    [ "$built" = "$CONSOLE" ] || logged meson configure "-Dconsole=$CONSOLE" "$1"
  fi
  build_broker "$@" "-Dconsole=$CONSOLE"
}
