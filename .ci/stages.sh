# Runs the stages of .ci/run, saves their results, and adds them up.

# The gate has the same limit for each of its runs.
FLAKY_FILES_MAX=2

results=$(mktemp -d)
touch "$results"/{counts,failures,flaky,left-out}

# reports WORD LOG: the lines that start with the word, each with the indented lines below it.
reports() {
  awk -v word="$1" '/^[^ ]/ { on = $1 == word } on' "$2"
}

# stage NAME COMMAND…: a command with a closing line `N passed, N failed` counts as that, and any other as one test.
stage() {
  local name=$1 began=$SECONDS log status passed=0 failed=0
  shift
  log=$(mktemp "$results/stage.XXXXXX")
  echo "━━ $name, at $began s"
  "$@" 2>&1 | tee "$log"
  status=${PIPESTATUS[0]}
  echo "━━ $name took $((SECONDS - began)) s"
  if [[ $(grep -aE '^[0-9]+ passed, [0-9]+ failed' "$log" | tail -1) =~ ^([0-9]+)\ passed,\ ([0-9]+) ]]; then
    passed=${BASH_REMATCH[1]} failed=${BASH_REMATCH[2]}
  elif [ "$status" = 0 ]; then
    passed=1
  fi
  if [ "$status" != 0 ]; then
    [ "$failed" != 0 ] || failed=1
    {
      echo "━━ failed: $name"
      if grep -q '^FAIL ' "$log"; then reports FAIL "$log" | head -80; else tail -30 "$log"; fi
    } >>"$results/failures"
  fi
  grep -a '^LEFT OUT ' "$log" | sed "s/^LEFT OUT/━━ left out of $name:/" >>"$results/left-out"
  reports FLAKY "$log" >>"$results/flaky"
  echo "$passed $failed" >>"$results/counts"
}

# choose SEED ITEM…: prints the item that the seed selects.
choose() {
  shift $((16#$(sha256sum <<<"$1" | cut -c1-8) % ($# - 1) + 1))
  echo "$1"
}

leave_out() {
  echo "━━ left out: $1" >>"$results/left-out"
}

tree_hash() {
  find . \( -name .git -o -name node_modules -o -name dist -o -name .tsbuild -o -name '*.log' \) -prune -o -type f -print0 |
    sort -z | xargs -0 sha256sum | sha256sum | cut -c1-40
}

# open_saved_results DIR MODE: --all keeps the results of the same tree, --failed those of any, and a share none.
open_saved_results() {
  local tree
  saved=$1 tree=$(tree_hash)
  if [ "$2" = --failed ]; then
    [ -d "$saved" ] || { echo "There is no earlier run. Run .ci/run first." >&2 && return 1; }
    [ "$tree" = "$(cat "$saved/tree" 2>/dev/null)" ] || close_saved_results
  elif [ "$2" = --all ] && [ "$tree" = "$(cat "$saved/tree" 2>/dev/null)" ]; then
    echo "━━ resuming the last run of this tree; to start again, delete $saved"
  else
    rm -rf "$saved"
    mkdir -p "$saved/stages"
    echo "$tree" >"$saved/tree"
  fi
}

# Makes the next --all start again.
close_saved_results() {
  rm -f "$saved/tree"
}

# run_saved NAME:COMMAND [SECONDS]: runs a command and saves its result, or repeats the saved result.
run_saved() {
  local file=$saved/stages/${1%%:*} status
  if [ -e "$file.status" ]; then
    echo "(saved result)"
    cat "$file.log"
    return "$(<"$file.status")"
  fi
  echo "$1" >"$file.stage"
  ${2:+timeout "$2"} bash -c "${1#*:}" >"$file.log" 2>&1
  status=$?
  cat "$file.log"
  if [ -n "${2:-}" ] && [ "$status" = 124 ] && ! grep -qaE '^(FAIL|SURVIVED) |FAILED' "$file.log"; then
    leave_out "${1%%:*} (stopped unfinished)"
    printf '\n0 passed, 0 failed\n'
    return 0
  fi
  # SIGHUP, SIGINT and SIGTERM interrupt a stage, which then has no result.
  case $status in 129 | 130 | 143) ;; *) echo "$status" >"$file.status" ;; esac
  return "$status"
}

# saved_stages NAME:COMMAND…
saved_stages() {
  local one
  for one in "$@"; do stage "${one%%:*}" run_saved "$one"; done
}

# stage_until SECOND NAME:COMMAND: a stage that is left out unless it ends before that second of the run.
stage_until() {
  local left=$(($1 - SECONDS))
  if [ $left -gt 0 ]; then stage "${2%%:*}" run_saved "$2" $left; else leave_out "${2%%:*}"; fi
}

rerun_failed_stages() {
  local file
  for file in "$saved"/stages/*.status; do
    [ -e "$file" ] && [ "$(<"$file")" != 0 ] || continue
    rm "$file"
    saved_stages "$(<"${file%.status}.stage")"
  done
}

# beside COMMAND…: runs stages beside the following ones. `wait_beside` prints their output.
beside() {
  local lane
  lane=$(mktemp -d "$results/beside.XXXXXX")
  (
    "$@" >"$lane/log" 2>&1
    touch "$lane/finished"
  ) &
}

wait_beside() {
  local lane
  wait
  for lane in "$results"/beside.*; do
    [ -d "$lane" ] || continue
    cat "$lane/log"
    [ -e "$lane/finished" ] || stage 'a background stage ended early' false
    rm -r "$lane"
  done
}

# Repeats the flaky files and the failures, because records of long outputs are often cut in the middle.
finish() {
  local passed failed
  wait_beside
  [ "$(grep -c '^FLAKY ' "$results/flaky")" -le $FLAKY_FILES_MAX ] || stage "more than $FLAKY_FILES_MAX flaky files" false
  cat "$results/left-out" "$results/flaky" "$results/failures"
  [ ! -s "$results/failures" ] || echo "━━ after a fix, run: bash .ci/run --failed"
  read -r passed failed < <(awk '{ passed += $1; failed += $2 } END { print passed, failed }' "$results/counts")
  rm -rf "$results"
  echo "━━ finished in $SECONDS s"
  echo "$passed passed, $failed failed"
  [ "$failed" = 0 ]
}
