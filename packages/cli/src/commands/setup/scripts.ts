// The shell scripts in a cluster's folder. They are scripts because they need the operator's `docker` and
// `ssh`, which a command in the image cannot use. They read the compose files, so they stay valid when hosts
// change.
import type { Files } from './cluster-folder.ts';

/** The folder on each host, below the home directory of the SSH user. */
export const REMOTE_FOLDER = 'tidemark-node';

const RUN_FROM_IMAGE = `#!/bin/sh
# Runs the tidemark command from the cluster's image, as the administrator. It sees only the files in this folder.
set -eu
cd "$(dirname "$0")"
image=$(sed -n 's/^ *image: &image //p' hosts/*/compose.yaml | head -n 1)
for argument; do
  file=\${argument#--*=}
  case $file in /* | ../*)
    [ ! -f "$file" ] || echo "$0 sees only its own folder. Copy $file there and use a relative path, or pass it on stdin as -." >&2
  esac
done
streams=-i
if [ -t 0 ] && [ -t 1 ]; then streams=-it; fi
keys=
case " $* " in *' set-bucket '*) keys='-e AWS_ACCESS_KEY_ID -e AWS_SECRET_ACCESS_KEY -e AWS_SESSION_TOKEN' ;; esac
exec docker run --rm $streams $keys --init --no-healthcheck --log-driver none --network host \\
  -u "$(id -u):$(id -g)" -v "$PWD:/work" -w /work "$image" "$@"
`;

const UPDATE_HOSTS = `#!/usr/bin/env bash
set -euo pipefail
cd "$(dirname "$0")"
usage="Usage: $0 [--image IMAGE | --certificates] [--allow-unavailable] [HOST...]
       $0 [--allow-unavailable] --bucket URL [OPTION...]

Copies the folders in hosts/ to their hosts with SSH, and applies them one host at a time. A node restarts only
if its image or settings have changed, and when the cluster can do without it. The first failure ends the update.

  --image IMAGE         first write this image into the compose files
  --certificates        install only the certificates, which restarts nothing and needs no working cluster
  --bucket URL          first check this bucket and write it into the files, and take a backup at the end;
                        './tidemark cluster set-bucket --help' lists the options
  --allow-unavailable   accept the downtime of topics with too few replicas

REMOTE_DIR is the folder on the hosts (${REMOTE_FOLDER}), and WAIT_SECONDS the limit for each step (600)."

remote=\${REMOTE_DIR:-${REMOTE_FOLDER}} seconds=\${WAIT_SECONDS:-600} image='' certificates='' hosts=() bucket=()
check=(cluster can-restart --profile ./tidemark.profile --wait --timeout "\${seconds}s")
refuse() { echo "$1" >&2; exit 2; }
while [ $# -gt 0 ]; do
  case $1 in
    --image) [[ \${2:-} =~ ^[[:alnum:]][[:alnum:]_./:@-]*$ ]] || refuse "$usage"; image=$2; shift ;;
    --certificates) certificates=yes ;;
    --bucket) [[ \${2:-} == [!-]* && -z $image$certificates\${hosts[*]:-} ]] || refuse "$usage"; shift
      for word; do if [ "$word" = --allow-unavailable ]; then check+=("$word"); else bucket+=("$word"); fi; done
      break ;;
    --allow-unavailable) check+=("$1") ;;
    -h | --help) echo "$usage"; exit ;;
    -*) refuse "$usage" ;;
    *) [ -f "hosts/$1/compose.yaml" ] || refuse "$1 has no folder in hosts/"; hosts+=("$1") ;;
  esac
  shift
done
[ -z "$image" ] || [ -z "$certificates" ] || refuse "$usage"
[ \${#hosts[@]} -gt 0 ] || for folder in hosts/*/; do hosts+=("$(basename "$folder")"); done
tidemark=$(type -P tidemark || echo ./tidemark)
unset TIDEMARK_BROKERS TIDEMARK_COMMAND_CONFIG # They could name another cluster.

[ \${#bucket[@]} -eq 0 ] || "$tidemark" cluster set-bucket "\${bucket[@]}"

# The image must work on this machine before it is written into the files, because ./tidemark then runs it.
if [ -n "$image" ] && [ "$tidemark" = ./tidemark ]; then docker run --rm "$image" --version; fi
[ -z "$image" ] || for host in "\${hosts[@]}"; do
  text=$(sed "s|\\(image: &image\\) .*|\\1 $image|" "hosts/$host/compose.yaml")
  [[ $text == *"&image $image"* ]] || refuse "hosts/$host/compose.yaml has no line with 'image: &image'"
  printf '%s\\n' "$text" >"hosts/$host/compose.yaml"
done

# Copies the path $1 to the host, and runs docker compose there with the arguments $2.
apply() { tar -C "hosts/$host" -cf - "$1" | ssh "$host" "cd $remote && tar -xof - && docker compose $2"; }

trap 'echo "The update has stopped at $host. The hosts after it are unchanged." >&2' EXIT
for host in "\${hosts[@]}"; do
  echo "Updating $host"
  if [ -n "$certificates" ]; then
    apply tls 'run --rm -T certificates'
  else
    "$tidemark" "\${check[@]}" "$(awk '$1 == "TIDEMARK_NODE_ID:" { print $2 }' "hosts/$host/compose.yaml")"
    apply . "up -d --wait --wait-timeout $seconds"
  fi
done
trap - EXIT
echo "Updated \${hosts[*]}"

# A backup proves that the nodes can use the bucket. A cluster without topics takes none.
if [ \${#bucket[@]} -gt 0 ]; then
  topics=$("$tidemark" topic list --profile ./tidemark.profile -o jsonl)
  [ -z "$topics" ] || "$tidemark" backup create --profile ./tidemark.profile
fi
`;

export const scripts: Files = { tidemark: RUN_FROM_IMAGE, 'update-hosts.sh': UPDATE_HOSTS };
