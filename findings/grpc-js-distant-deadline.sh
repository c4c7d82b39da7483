#!/usr/bin/env bash
# @grpc/grpc-js 1.14.7: a server ends a call with a deadline in 30 days at once, with DEADLINE_EXCEEDED.
#
# It converts the header `grpc-timeout` to a signed 32-bit number of milliseconds, which is negative from about 25 days on. Applications
# choose such deadlines for streams that should stay open. Observed output: "20 days: OK", and "30 days: DEADLINE_EXCEEDED".
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$folder" @grpc/grpc-js@1.14.7 >/dev/null

cat >call.cjs <<'JS'
const { Client, credentials, Server, ServerCredentials, status } = require('@grpc/grpc-js');
const same = (bytes) => bytes;

const server = new Server();
server.register('/a.A/Echo', (call, respond) => setTimeout(respond, 200, null, call.request), same, same, 'unary');
server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), async (_, port) => {
  const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
  for (const days of [20, 30]) {
    const options = { deadline: Date.now() + days * 86_400_000 };
    const error = await new Promise((done) => client.makeUnaryRequest('/a.A/Echo', same, same, Buffer.from('x'), options, done));
    console.log(`${days} days: ${status[error?.code ?? 0]}`);
  }
  process.exit();
});
JS
output=$(node call.cjs)
echo "$output"
[ "$output" = $'20 days: OK\n30 days: DEADLINE_EXCEEDED' ]
