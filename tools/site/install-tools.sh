#!/usr/bin/env bash
# `make docs-tools`: downloads the generators of the site into node_modules beside this file. Needs Python 3.11.
set -euo pipefail
cd "$(dirname "$0")"
inputs=$(cat package-lock.json requirements.txt | cksum)
[ "$(cat node_modules/.complete 2>/dev/null)" != "$inputs" ] || exit 0
npm ci
python3 -m venv node_modules/.venv
node_modules/.venv/bin/pip install --quiet --disable-pip-version-check --no-compile --only-binary :all: -r requirements.txt
echo "$inputs" >node_modules/.complete
