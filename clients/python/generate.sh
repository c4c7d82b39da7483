#!/usr/bin/env bash
# Generates tidemark.v1 in src, or in the given folder. It uses the oldest supported generator, because
# generated code refuses a runtime that is older than its generator.
set -euo pipefail
cd "$(dirname "$0")"
source ./environments.sh

tools=$(oldest_environment)
out=${1:-src}
rm -rf "$out/tidemark/v1"
PATH="$tools/bin:$PATH" python -W ignore -m grpc_tools.protoc -I ../../proto --python_out="$out" --pyi_out="$out" \
  --grpc_python_out="$out" --mypy_grpc_out="quiet:$out" ../../proto/tidemark/v1/*.proto
rm "$out"/tidemark/v1/types_pb2_grpc.*
echo '"""The messages and stubs of the gRPC API. generate.sh writes this package."""' >"$out/tidemark/v1/__init__.py"
