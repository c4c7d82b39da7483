#!/usr/bin/env bash
# `make client-tools`: downloads what the tests and the release of clients/ need. Needs Python 3.11 and Go 1.26.
set -euo pipefail
cd "$(dirname "$0")"
venv=${XDG_CACHE_HOME:-$HOME/.cache}/tidemark/client-tools
if ! cmp -s requirements.txt "$venv/complete"; then
  python3 -m venv --clear "$venv"
  "$venv/bin/pip" install --quiet --disable-pip-version-check --no-compile --only-binary :all: -r requirements.txt
  cp requirements.txt "$venv/complete"
fi
# This also compiles gRPC, which would otherwise count towards the timeout of a test.
CGO_ENABLED=0 go -C ../../clients/go build ./...
# Vet also downloads the SDK, which only tests import.
CGO_ENABLED=0 go -C ../../clients/go/otel vet ./...
# The tests of the HTTP API call it with connect-go.
CGO_ENABLED=0 go -C ../integration/http/connect-go vet ./...
CGO_ENABLED=0 go -C ../integration/http/connect-go build -o /dev/null .
