# shellcheck shell=bash
# The virtual environments of generate.sh and check.sh.
cache="${XDG_CACHE_HOME:-$HOME/.cache}/tidemark/python"

# Usage: environment PYTHON PACKAGE... Prints the folder of an environment with these packages.
environment() {
  local python=$1 folder
  shift
  folder="$cache/$(echo "$("$python" --version) $*" | cksum | cut -d' ' -f1)"
  if [ ! -e "$folder/complete" ]; then
    "$python" -m venv --clear "$folder" >&2 || return
    "$folder/bin/pip" install --quiet --disable-pip-version-check --no-compile --only-binary :all: "$@" >&2 || return
    touch "$folder/complete"
  fi
  echo "$folder"
}

# These versions have wheels for Python 3.10 and 3.11.
oldest_environment() {
  environment "${OLDEST_PYTHON:-python3}" grpcio==1.59.5 protobuf==4.21.12 grpcio-tools==1.51.1 \
    mypy-protobuf==3.4.0 'setuptools<80' pytest pytest-timeout
}

newest_environment() {
  environment "${NEWEST_PYTHON:-python3}" grpcio==1.86.1 protobuf==7.37.1 \
    mypy==2.5.0 ruff==0.17.8 types-grpcio==1.85.0.20261028 types-protobuf==7.37.0.20261227 \
    opentelemetry-sdk==1.46.2 fastapi googleapis-common-protos pytest pytest-timeout
}
