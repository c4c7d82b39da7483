#!/usr/bin/env bash
# Checks the style and the stubs, and runs the tests with the oldest and the newest supported dependencies.
# The tests with a broker need `make build`. With -race, the newest dependencies run with the race detector.
set -uo pipefail
cd "$(dirname "$0")" || exit
# go.mod has the oldest versions.
newest=(google.golang.org/grpc@v1.86.0 google.golang.org/protobuf@v1.36.12)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export CGO_ENABLED=0
passed=0 failed=0

check() {
  echo "== $*"
  if "$@"; then passed=$((passed + 1)); else failed=$((failed + 1)); fi
}

is_formatted() { ! gofmt -l . | grep .; }

test_newest() {
  local cgo=0
  [ "${1:-}" = -race ] && cgo=1
  cp go.mod go.sum "$work" &&
    go get -modfile="$work/go.mod" "${newest[@]}" &&
    CGO_ENABLED=$cgo go test -modfile="$work/go.mod" -mod=mod -vet=off -count=1 "${1:--short}" ./...
}

check is_formatted
check ./generate.sh --check
check go vet ./...
check go test -vet=off -count=1 ./...
check go -C otel vet ./...
check go -C otel test -vet=off -count=1 ./...
check test_newest "$@"
echo "$passed passed, $failed failed"
[ "$failed" = 0 ]
