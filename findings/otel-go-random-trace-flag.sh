#!/usr/bin/env bash
# OpenTelemetry for Go 1.41.0 drops the `traceparent` header that OpenTelemetry for Python 1.46.2 writes. So a trace ends
# without an error where a record passes from a Python producer to a Go consumer.
#
# Python's SDK sets the flag for a random trace ID next to the one for sampling, which gives the flags 03.
# Observed: Go's propagator finds no span in that header with version 1.41.0, and finds it with 1.42.0.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
venv/bin/pip install --quiet --disable-pip-version-check opentelemetry-sdk==1.46.2
header=$(venv/bin/python - <<'PYTHON'
from opentelemetry.propagate import inject
from opentelemetry.sdk.trace import TracerProvider

headers = {}
with TracerProvider().get_tracer("producer").start_as_current_span("send"):
    inject(headers)
print(headers["traceparent"])
PYTHON
)
mkdir consumer
cd consumer
cat >main.go <<'GO'
package main

import (
	"context"
	"fmt"
	"os"

	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

func main() {
	headers := propagation.MapCarrier{"traceparent": os.Args[1]}
	ctx := propagation.TraceContext{}.Extract(context.Background(), headers)
	fmt.Println(trace.SpanContextFromContext(ctx).IsValid())
}
GO
go mod init finding >/dev/null 2>&1
observed="flags ${header##*-}"
for version in 1.41.0 1.42.0; do
  go get "go.opentelemetry.io/otel@v$version" "go.opentelemetry.io/otel/trace@v$version" >/dev/null 2>&1
  found=$(CGO_ENABLED=0 go run -mod=mod . "$header" 2>errors) || { cat errors >&2; exit 1; }
  observed+=", $version $found"
done
echo "$observed"
[ "$observed" = 'flags 03, 1.41.0 false, 1.42.0 true' ]
