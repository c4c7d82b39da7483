#!/usr/bin/env bash
# Checks the stubs, the style and the types, and tests the installed package with the oldest and the newest
# dependencies. OLDEST_PYTHON (3.10 or 3.11) and NEWEST_PYTHON choose the interpreters. Run `make build` first.
set -euo pipefail
cd "$(dirname "$0")"
source ./environments.sh

oldest=$(oldest_environment)
newest=$(newest_environment)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
passed=0 failed=0

check() {
  if "$@"; then
    passed=$((passed + 1))
  else
    failed=$((failed + 1))
    echo "FAILED: $*"
  fi
}

stubs_are_current() {
  ./generate.sh "$scratch" && diff -rq -x __pycache__ "$scratch/tidemark/v1" src/tidemark/v1
}

types_are_strict() {
  awk -v to="$scratch/readme_" '/^```$/ { file = "" } file { print > file } /^```python/ { file = to NR ".py" }' README.md
  cp "$(grep -l '^def bill(job' "$scratch"/readme_*.py)" "$scratch/app.py" # The README's tests import it.
  "$newest/bin/mypy" --cache-dir "$cache/mypy" src "$scratch"/*.py
}

check stubs_are_current
check "$newest/bin/ruff" check --quiet --no-cache
check "$newest/bin/ruff" format --check --no-cache
check types_are_strict
check "$newest/bin/pip" install --quiet --disable-pip-version-check --no-deps --target "$scratch/installed" .
for tools in "$oldest" "$newest"; do
  check env PYTHONPATH="$scratch/installed" "$tools/bin/pytest" --quiet --maxfail 3 -p no:cacheprovider
done
echo "$passed passed, $failed failed"
[ "$failed" = 0 ]
