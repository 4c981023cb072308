# shellcheck shell=bash
# The language toolchains of the tests and the release. Sourced after common.sh.
# The one on PATH is used if it is new enough. Otherwise conda-forge's is installed into the cache.

# Any such Go downloads the release that a go.mod requires.
# PROGRAM  AT LEAST  PACKAGE           ARGUMENT THAT PRINTS THE VERSION
TOOLCHAINS='
python3    3.15      python==3.15.1    --version
node       26        nodejs==26.10.0   --version
java       25        openjdk==25.0.2   --version
go         1.21      go-nocgo==1.26.3  version'

# made_once FOLDER COMMAND..: runs the command, unless it has filled the folder before.
made_once() (
  mkdir -p "$CACHE"
  exec 9>"$1.lock" && flock 9 || exit
  [ -e "$1/.complete" ] || { rm -rf "$1" && "${@:2}" && touch "$1/.complete"; }
)

make_conda_client() {
  "$PYTHON" -c 'import ensurepip' 2>/dev/null || install_packages python3-venv ca-certificates
  logged "$PYTHON" -m venv "$1" &&
    logged "$1/bin/pip" install --quiet --no-deps -r "$TOP/scripts/parts/conda-requirements.txt"
}

conda_install() {
  local client
  client=$CACHE/conda-client-$(sha256sum <"$TOP/scripts/parts/conda-requirements.txt" | head -c 12)
  made_once "$client" make_conda_client "$client" &&
    logged "$client/bin/python" "$TOP/scripts/parts/conda_install.py" "$@"
}

# conda_programs NAME==VERSION..: prints the folder with the programs of these packages.
conda_programs() {
  local name="conda $*" prefix
  name=${name//==/-}
  prefix=$CACHE/${name// /-}
  made_once "$prefix" conda_install "$prefix" "$@" || die "could not install $* from conda-forge"
  echo "$prefix/bin"
}

# toolchain PROGRAM: prints the path of that program of the table.
toolchain() {
  local least package argument folder
  read -r _ least package argument < <(grep "^$1 " <<<"$TOOLCHAINS")
  if [[ $(cd "$TOP" && "$1" "$argument" 2>/dev/null) =~ [0-9]+(\.[0-9]+)* ]] &&
    printf '%s\n' "$least" "${BASH_REMATCH[0]}" | sort --version-sort --check=quiet; then
    command -v "$1"
  else
    folder=$(conda_programs "$package") && echo "$folder/$1"
  fi
}

# Sets PYTHON. Scripts find it first on PATH, and so avoid the delay of a version manager's wrapper.
use_python() {
  PYTHON=$(toolchain python3) || exit
  PYTHON=$(cd "$TOP" && "$PYTHON" -c 'import sys; print(sys.executable)')
  PATH=$(dirname "$PYTHON"):$PATH
}
