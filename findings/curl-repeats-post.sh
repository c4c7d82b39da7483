#!/usr/bin/env bash
# curl 7.88.1: without --retry, it sends a POST again if a reused connection closes before the response, and reports only the second outcome.
#
# It assumes that the server had closed the idle connection, although the server may have processed the request. A write therefore needs an
# idempotency key even if the application never retries. This script uses the installed curl. Observed output: "exit code 0: /a /b /b".
set -euo pipefail
output=$(
  node - <<'JS'
const { execFile } = require('node:child_process');
const { createServer } = require('node:http');

const received = [];
const server = createServer((request, response) => {
  request.resume().on('end', () => (received.push(request.url) === 2 ? request.socket.end() : response.end()));
});
server.listen(0, '127.0.0.1', () => {
  const url = `http://127.0.0.1:${server.address().port}`;
  execFile('curl', ['--disable', '--noproxy', '*', '--data', 'order', `${url}/a`, `${url}/b`], (error) => {
    console.log(`exit code ${error?.code ?? 0}: ${received.join(' ')}`);
    server.close();
  });
});
JS
)
echo "$output"
[ "$output" = 'exit code 0: /a /b /b' ]
