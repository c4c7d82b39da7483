#!/bin/bash
# The container's health check. Exits with 0 if `/readyz` reports that the node is ready, otherwise with 1.
# `docker inspect` shows the response. Set READY_URL if the HTTP listener does not use the default address.
#
# The check counts against the container's CPU limit, and starting Node.js every 5 s costs as much as an idle
# node. So this script starts no other program.
url=${READY_URL:-http://127.0.0.1:9292/readyz}

fail() {
  echo "$url $1"
  exit 1
}

[[ $url =~ ^http://\[?([^]/]+)\]?:([0-9]+)(/.*)$ ]] || fail 'is not of the form http://HOST:PORT/PATH; correct READY_URL'
host=${BASH_REMATCH[1]} port=${BASH_REMATCH[2]} path=${BASH_REMATCH[3]}

{ exec 3<>"/dev/tcp/$host/$port"; } 2>/dev/null ||
  fail 'accepts no connection; if the node has started, give it an HTTP listener there, or set READY_URL'
# With HTTP/1.0, the body is not chunked, and the node closes the connection after it.
printf 'GET %s HTTP/1.0\r\n\r\n' "$path" >&3
read -r -N 4096 -t 2.5 response <&3
(($? <= 128)) || fail 'did not respond within 2.5 s'

printf '%s' "${response#*$'\r\n\r\n'}"
[[ $response == 'HTTP/1.'?' 200 '* ]]
