#!/bin/sh
# Builds the fuzz targets with clang and runs each for SECONDS (60), with seeds from the golden
# vectors; what is found stays under BUILD/corpus (new inputs) and BUILD/crashes.
#   tests/fuzz/run.sh [BUILD [SECONDS [TARGET...]]]
# SECONDS 0 replays the seed inputs, and "build" only builds. With OTTLA_FUZZ_SEED, a run has that
# seed and starts from the seed inputs alone, so it can be repeated.
set -eu
tree=$(cd "$(dirname "$0")/../.." && pwd)
build=${1:-$tree/build-fuzz}
seconds=${2:-60}
[ $# -gt 2 ] && shift 2 || set -- broker peer message request batch unpack legacy mqtt mirror storage remote takeover config cli container stacks proxy security stores login tokens http acls delay search share avro_schema avro_data json_schema json_data proto_text proto_descriptor proto_data registry provision
# Several runs may share the build.
mkdir -p "$build"
exec 9>"$build/run.lock"
flock 9
[ -e "$build/build.ninja" ] || CC="$(command -v ccache) clang-22" meson setup "$build" "$tree" \
    -Dfuzz=true -Dtests=true -Dwerror=true \
    -Db_sanitize=address,undefined -Db_lundef=false -Doptimization=1 -Dconsole=false \
    -Dc_args='-fsanitize=fuzzer-no-link -fno-sanitize-recover=undefined' >/dev/null
mkdir -p "$build/crashes"
printf 'tests/fuzz/fuzz_%s\n' "$@" | xargs ninja -C "$build"
flock -u 9
[ "$seconds" != build ] || exit 0
[ "$seconds" = 0 ] && limit=-runs=0 || limit=-max_total_time=$seconds
corpus=$build/corpus
if [ -n "${OTTLA_FUZZ_SEED:-}" ]; then
    corpus=$(mktemp -d)
    trap 'rm -rf "$corpus"' EXIT
fi
for target; do
    python3 "$tree/tests/fuzz/seeds.py" "$target" "$corpus/$target"
    "$build/tests/fuzz/fuzz_$target" "$limit" -seed="${OTTLA_FUZZ_SEED:-0}" -max_len=16384 \
        -rss_limit_mb=1024 -print_final_stats=1 -artifact_prefix="$build/crashes/$target-" \
        "$corpus/$target"
done
