# Runs named steps for .ci/run and .ci/sweep. The step NAME is the function step_NAME.
# shellcheck shell=bash

seatgrid=$PWD/target/debug/seatgrid
# The README's build plus the Kafka sink. Other features would compile the edge again, so
# compat/api.py repeats these.
# shellcheck disable=SC2034
ci_build=(--locked --features seatgrid-cli/kafka)
cache=${SEATGRID_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/seatgrid}
PATH=$PWD/target/node/bin:$PATH
# rustc allocates with jemalloc, and compiles faster with huge pages.
export MALLOC_CONF=${MALLOC_CONF:-thp:always,metadata_thp:always}

# Tests that run only a sample of their cases take another one with each commit.
export SEATGRID_SAMPLE=${SEATGRID_SAMPLE:-$((16#$(git rev-parse HEAD | cut -c1-7)))}
export PROPTEST_RNG_SEED=${PROPTEST_RNG_SEED:-$SEATGRID_SAMPLE}

# Installs what most suites need.
install_peers() {
  command -v micromamba >/dev/null ||
    { echo "error: install micromamba, which provides Helm, SeaweedFS and grpcurl" >&2; exit 1; }
  .ci/apt '/usr/lib/postgresql/*/bin/initdb:postgresql'
  python3 -c 'import ensurepip' 2>/dev/null || .ci/apt '/usr/lib/python3*/ensurepip:python3-venv'
  # Debian's Node.js is too old. The SDK needs this function, from 26.1.
  node -e 'process.exit(require("crypto").randomUUIDv7 ? 0 : 1)' 2>/dev/null ||
    micromamba create -qy -p "$PWD/target/node" -c conda-forge 'nodejs>=26.1'
}

# Runs a cargo command, and fails if the compiler or clippy warns.
without_warnings() {
  "$@" 2>&1 | tee "$logs/warnings"
  if grep -q '^warning' "$logs/warnings"; then echo "error: the build has warnings"; exit 1; fi
}

# With fewer targets, cargo would compile some dependencies again. `--benches` would compile each
# library again, as a benchmark of its own.
build_benchmarks() {
  without_warnings cargo build --bins --tests --examples --bench '*' "${ci_build[@]}" --quiet
}

# Handles --list, and rejects arguments that are not in the array `steps`.
begin() {
  if [[ ${1:-} == --list ]]; then printf '%s\n' "${steps[@]}"; exit; fi
  for name in "$@"; do
    printf '%s\n' "${steps[@]}" | grep -xF -- "$name" >/dev/null ||
      { echo "error: there is no step '$name'; the steps are ${steps[*]}" >&2; exit 2; }
  done
  mkdir -p target/ci
  logs=$(mktemp -d "$PWD/target/ci/${0##*/}.XXXXXX")
  : >"$logs/results"
  export SEATGRID_CI_NOTES=$logs/notes
  : >"$SEATGRID_CI_NOTES"
  echo "SEATGRID_SAMPLE=$SEATGRID_SAMPLE"
}

# The number of steps that have named something that they did not reach.
count_unfinished() {
  awk '/not reached/ && !/: nothing$/ { n++ } END { print n + 0 }' "$SEATGRID_CI_NOTES"
}

# A script with a time budget replaces this.
is_too_late_for() { false; }

# Runs steps in order and records their results. A failure does not stop the later ones. Never call
# this in a condition, where bash would ignore failing commands inside the steps.
run() {
  local name started status result unfinished
  for name in "$@"; do
    printf '\n== %s (after %d s)\n' "$name" "$SECONDS"
    started=$SECONDS result=passed unfinished=$(count_unfinished)
    set +e
    if is_too_late_for "$name"; then
      result='not started'
    else
      (set -e; "step_${name//-/_}")
    fi
    status=$?
    set -e
    [[ $(count_unfinished) == "$unfinished" ]] || result='out of time'
    ((status == 0)) || result=FAILED
    printf '%-16s %5d s, until %5d s  %s\n' "$name" $((SECONDS - started)) "$SECONDS" "$result" \
      >>"$logs/results"
  done
}

# Runs steps two at a time, and prints the output of each when it ends.
run_side_by_side() {
  local workers=()
  for _ in 1 2; do
    for name in "$@"; do
      mkdir "$logs/$name" 2>/dev/null || continue
      echo "started $name; its output is in $logs/$name"
      run "$name" >"$logs/$name/output" 2>&1
      flock "$logs" cat "$logs/$name/output"
    done &
    workers+=($!)
  done
  for worker in "${workers[@]}"; do wait "$worker"; done
}

has_passed() { grep -qE "^$1 .* (passed|out of time|not started)$" "$logs/results"; }

# Adds a line to the summary.
note() { echo "$*" >>"$SEATGRID_CI_NOTES"; }

# Prints the time and result of each step, and exits with 1 unless the named steps have passed.
finish() {
  local failed=()
  for name in "$@"; do has_passed "$name" || failed+=("$name"); done
  # The output of a step that ran beside others is hard to find in the log.
  for name in "${failed[@]}"; do
    [ -f "$logs/$name/output" ] || continue
    printf '\n== end of %s\n' "$name"
    tail -n 40 "$logs/$name/output"
  done
  printf '\n== summary\n%s\n%-16s %5d s\n' "$(cat "$logs/results")" total "$SECONDS"
  cat "$SEATGRID_CI_NOTES"
  ((${#failed[@]})) || exit 0
  echo "repeat with: SEATGRID_SAMPLE=$SEATGRID_SAMPLE .ci/${0##*/} ${failed[*]}"
  exit 1
}
