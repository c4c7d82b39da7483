#!/usr/bin/env bash
# Generates the stubs in v1/ from proto/tidemark/v1. With --check, it only fails if they are out of date.
# It needs Go, and the buf that `npm ci` installs.
set -euo pipefail
cd "$(dirname "$0")"
root=$(cd ../.. && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Generated code needs a runtime that is as new as its generator, so the generator has the version in go.mod.
# The gRPC generator is added to a copy of that file, which keeps it out of the dependencies of applications.
cp go.mod go.sum "$work"
export CGO_ENABLED=0 GOFLAGS="-modfile=$work/go.mod -mod=mod -buildvcs=false"
go mod edit -require=google.golang.org/grpc/cmd/protoc-gen-go-grpc@v1.5.1
go build -o "$work" google.golang.org/protobuf/cmd/protoc-gen-go google.golang.org/grpc/cmd/protoc-gen-go-grpc

# The stubs get a package name that differs from the library's, so that a program can import both.
options=paths=source_relative
for file in "$root"/proto/tidemark/v1/*.proto; do
  options+=",M${file#"$root/proto/"}=$(go list -m)/v1;tidemarkv1"
done
cat >"$work/buf.gen.yaml" <<EOF
version: v2
plugins:
  - { local: '$work/protoc-gen-go', out: '$work', opt: '$options' }
  - { local: '$work/protoc-gen-go-grpc', out: '$work', opt: '$options' }
EOF
"$root/node_modules/.bin/buf" generate "$root/proto" --path "$root/proto/tidemark/v1" --template "$work/buf.gen.yaml"

if [ "${1:-}" != --check ]; then
  rm -rf v1
  cp -R "$work/tidemark/v1" v1
elif ! diff -rq "$work/tidemark/v1" v1; then
  echo 'The Go stubs are out of date. Run clients/go/generate.sh.' >&2
  exit 1
fi
