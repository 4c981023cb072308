# Shared by scripts/run and scripts/test: where things are, and how Debian packages get installed.
# Sourced, not run. Sets TOP, BUILD, CACHE, PYTHON, CONSOLE, SETUP_LOG.

# First, because the rest needs GNU's tools and a newer Bash than macOS has.
if [ "$(uname -s)" != Linux ]; then
  echo "$(basename "$0"): Ottla runs on Linux. On macOS and Windows, use: docker compose up" >&2
  exit 1
fi

TOP=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
BUILD=${OTTLA_BUILD:-$TOP/build}
CACHE=$(realpath -m "${OTTLA_CACHE:-$HOME/.cache/ottla-test}")
PYTHON=python3
CONSOLE=${OTTLA_CONSOLE:-true}
SETUP_LOG=$BUILD/setup.log

# Meson finds ccache by itself and passes it relative paths, so all clones share the objects.
# In its depend mode, a miss does not run the preprocessor twice.
export CCACHE_DIR=${CCACHE_DIR:-$CACHE/ccache} CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1
{ mkdir -p "$CCACHE_DIR" 2>/dev/null && [ -w "$CCACHE_DIR" ]; } || export CCACHE_DISABLE=1

. "$TOP/scripts/parts/requirements.sh"

say() { echo "== $*" >&2; }
die() { echo "$(basename "$0"): $*" >&2; exit 1; }

[[ $CONSOLE = true || $CONSOLE = false ]] || die "OTTLA_CONSOLE is true or false"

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
  if ! has_apt; then
    [ $# = 0 ] || say "without apt, assuming that the equivalents of these are installed: $*"
    return
  fi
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

# has_option DIR -DNAME=true|false: whether the build directory has that value.
has_option() {
  local setting=${2#-D}
  tr -d ' \n' <"$1/meson-info/intro-buildoptions.json" |
    grep "\"name\":\"${setting%=*}\",\"value\":${setting#*=}" >/dev/null
}

# configure_build DIR [MESON OPTION..]: an existing directory takes only the boolean options.
configure_build() {
  local dir=$1 option changes=()
  shift
  if [ ! -e "$dir/build.ninja" ]; then
    say "building in $dir, which takes some minutes; details in $SETUP_LOG"
    logged meson setup "$@" "$dir" "$TOP" || die "meson setup failed"
    return
  fi
  for option in "$@"; do
    case $option in -D*=true|-D*=false) has_option "$dir" "$option" || changes+=("$option") ;; esac
  done
  [ ${#changes[@]} -gt 0 ] || return 0
  ninja -C "$dir" build.ninja >/dev/null || true # an old directory learns new options
  logged meson configure "${changes[@]}" "$dir" || die "meson configure failed"
}

# build_broker DIR TARGET [MESON OPTION..]: configures, and compiles what changed.
build_broker() {
  configure_build "$1" "${@:3}"
  logged ninja -C "$1" "$2" || die "the build in $1 failed"
}

# Both scripts pass this option, so that they share their objects. Warnings are errors only with the
# versions of GCC that the layer systems tests, because another compiler may have further ones.
werror_option() {
  local compiler tested='gcc version (12|14|16)\.'
  read -ra compiler <<<"${CC:-cc}"
  if [[ $(LC_ALL=C "${compiler[@]}" -v 2>&1) =~ $tested ]]; then echo -Dwerror=true
  else echo -Dwerror=false; fi
}

# build_product DIR TARGET [MESON OPTION..]: build_broker, with the console if CONSOLE says so.
build_product() {
  build_broker "$@" "-Dconsole=$CONSOLE"
}

# build_program: the program in BUILD, for a user. It needs no test library, warnings do not stop
# it, and neither does the console unless OTTLA_CONSOLE demands it.
build_program() {
  local options=(--buildtype=release)
  [ -e "$BUILD/build.ninja" ] || options+=(-Dtests=false "$(werror_option)")
  configure_build "$BUILD" "${options[@]}" "-Dconsole=$CONSOLE"
  if [[ $CONSOLE = true && -z ${OTTLA_CONSOLE:-} ]] &&
    ! logged ninja -C "$BUILD" console/console_files.c 2>/dev/null; then
    say "building without the web console, which needs esbuild and the npm registry."
    say "$(grep -a '^Cannot build the web console' "$SETUP_LOG" | tail -n 1) See $SETUP_LOG."
    CONSOLE=false
    configure_build "$BUILD" -Dconsole=false
  fi
  logged ninja -C "$BUILD" ottla && return
  has_option "$BUILD" -Dwerror=true || die "the build in $BUILD failed"
  say "warnings are errors in $BUILD; building again without that"
  build_broker "$BUILD" ottla -Dwerror=false
}
