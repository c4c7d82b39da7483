#!/usr/bin/env bash
# Runs one publishing step of .github/workflows/release.yml. No step replaces anything that is published already,
# so a release that has failed halfway can run again. The caller logs in and runs `make release-files` first.
# With --dry-run, the script prints the commands that would publish, and assumes that no image, chart or GitHub
# release exists yet.
set -euo pipefail
cd "$(dirname "$0")/../../.."

usage() {
  echo 'usage: REGISTRY=HOST/OWNER upload.sh image|manifest|chart|npm|github [--dry-run]' >&2
  exit 2
}
[[ -n ${REGISTRY:-} && ($# == 1 || ($# == 2 && $2 == --dry-run)) ]] || usage
dry_run=${2:-}
registry=$(tr '[:upper:]' '[:lower:]' <<<"$REGISTRY")
version=$(node -p 'require("./package.json").version')
image=$registry/tidemark:$version
if [[ $version == *-* ]]; then prerelease=true npm_tag=next; else prerelease=false npm_tag=latest; fi

publish() {
  if [[ -n $dry_run ]]; then echo "would run: $*"; else "$@"; fi
}

# Succeeds if the lookup command finds its object. An error other than "not found" ends the script, because an
# outage of the registry must not cause a published version to be overwritten.
exists() {
  local output
  [[ -z $dry_run ]] || return 1
  if output=$("$@" 2>&1); then
    echo "exists already: $*"
    return 0
  fi
  if grep -qiE '(:|release) not found|(manifest|name) unknown' <<<"$output"; then return 1; fi
  echo "$output" >&2
  exit 1
}

# Stores and reads a record with lz4 and snappy, which shows that the native modules load on this architecture.
# Also checks that the compose files of a new cluster name the published image.
test_image() {
  docker run --rm --interactive --entrypoint timeout "$1" 120 bash -es "$image" <<'SCRIPT'
tidemark cluster init --hosts a,b,c --dir /tmp/cluster </dev/null >/dev/null
grep -F "$1" /tmp/cluster/hosts/a/compose.yaml
tidemark server </dev/null &
until bash /app/healthcheck.sh >/dev/null 2>&1; do kill -0 $!; sleep 1; done
tidemark topic create check </dev/null
for codec in lz4 snappy; do seq -s , 1000 | tidemark produce check --compression $codec; done
test "$(tidemark consume check --num 2 </dev/null | grep -c ,1000)" = 2
SCRIPT
}

case $1 in
image)
  native=$image-$(docker version --format '{{.Server.Arch}}')
  if exists docker buildx imagetools inspect "$native"; then exit 0; fi
  docker build --file deploy/Dockerfile --tag "$native" --build-arg "IMAGE=$image" --build-arg "VERSION=$version" \
    --build-arg "REVISION=$(git rev-parse HEAD)" --build-arg "CREATED=$(git log -1 --format=%cI)" .
  test_image "$native"
  publish docker push "$native"
  ;;
manifest)
  exists docker buildx imagetools inspect "$image" ||
    publish docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
  ;;
chart)
  exists helm show chart "oci://$registry/charts/tidemark" --version "$version" ||
    publish helm push "dist/release/tidemark-$version.tgz" "oci://$registry/charts"
  ;;
npm)
  node tools/build/publish.js --tag "$npm_tag" ${dry_run:+"$dry_run"}
  ;;
github)
  # The release stays a draft until it has all files, so a later run can complete it.
  if exists gh release view "v$version"; then
    is_draft=$(gh release view "v$version" --json isDraft --jq .isDraft)
    [[ $is_draft == true ]] || exit 0
  else
    publish gh release create "v$version" --draft --verify-tag "--prerelease=$prerelease" --title "Tidemark $version" \
      --notes "The image is \`$image\`, and the Helm chart is \`oci://$registry/charts/tidemark\`. CHANGELOG.md lists the changes."
  fi
  publish gh release upload "v$version" --clobber dist/release/*
  publish gh release edit "v$version" --draft=false
  ;;
*) usage ;;
esac
