# shellcheck shell=bash
# The language toolchains of the tests and the release. Sourced after common.sh.
# The one on PATH is used if it is new enough. Otherwise the pinned one is installed into the cache.

# Any such Go downloads the release that a go.mod requires.
# PROGRAM  AT LEAST  VERSION BY  INSTALLED BY
TOOLCHAINS='
python3    3.15      --version   conda_programs python==3.15.1
node       26        --version   conda_programs nodejs==26.10.0
java       25        --version   conda_programs openjdk==25.0.2
mvn        3.10      --version   maven_programs 3.10.3
go         1.21      version     conda_programs go-nocgo==1.26.3'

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

# The client's venv works only with the Python that made it, and several systems share the cache.
conda_install() {
  local client key
  key=$("$PYTHON" -c 'import sys; print(sys.executable, sys.version)' |
    cat - "$TOP/scripts/parts/conda-requirements.txt" | sha256sum)
  client=$CACHE/conda-client-${key:0:12}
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

# Maven leaves files in its working directory.
unpack_maven() {
  mkdir "$1" && logged env -C "$1" mvn -q -B dependency:unpack "-DoutputDirectory=$1" \
    "-Dartifact=org.apache.maven:apache-maven:$2:tar.gz:bin"
}

# maven_programs VERSION: prints the folder with that mvn, which an older Maven downloads.
maven_programs() {
  local prefix=$CACHE/maven-$1
  made_once "$prefix" unpack_maven "$prefix" "$1" || die "could not install Maven $1"
  echo "$prefix/apache-maven-$1/bin"
}

# toolchain PROGRAM: prints the path of that program of the table.
toolchain() {
  local least argument installer package folder
  read -r _ least argument installer package < <(grep "^$1 " <<<"$TOOLCHAINS")
  if [[ $(cd "$TOP" && "$1" "$argument" 2>/dev/null) =~ [0-9]+(\.[0-9]+)* ]] &&
    printf '%s\n' "$least" "${BASH_REMATCH[0]}" | sort --version-sort --check=quiet; then
    command -v "$1"
  else
    folder=$("$installer" "$package") && echo "$folder/$1"
  fi
}

# Sets PYTHON. Scripts find it first on PATH, and so avoid the delay of a version manager's wrapper.
use_python() {
  PYTHON=$(toolchain python3) || exit
  PYTHON=$(cd "$TOP" && "$PYTHON" -c 'import sys; print(sys.executable)')
  PATH=$(dirname "$PYTHON"):$PATH
}
