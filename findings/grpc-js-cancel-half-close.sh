#!/usr/bin/env bash
# @grpc/grpc-js 1.14.7: a client that cancels a call with a request stream first tells the server that its requests are complete.
#
# `cancel()` calls `close(NGHTTP2_CANCEL)` of Node's HTTP/2 stream, which ends the writable side before it resets the stream. So a DATA frame with
# END_STREAM precedes RST_STREAM, although the application never called `end()`. A server cannot tell at that moment whether an upload is complete
# or a worker has left cleanly.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$folder" @grpc/grpc-js@1.14.7 >/dev/null

cat >call.cjs <<'JS'
const { connect, createServer } = require('node:net');
const { Client, credentials, Server, ServerCredentials } = require('@grpc/grpc-js');
const [PREFACE_BYTES, HEADER_BYTES, DATA, RST_STREAM, END_STREAM] = [24, 9, 0, 3, 1];
const same = (bytes) => bytes;

/** Prints the client's frames that carry data or end the call. */
function printFrames(socket) {
  let bytes = Buffer.alloc(0);
  let at = PREFACE_BYTES;
  socket.on('data', (chunk) => {
    bytes = Buffer.concat([bytes, chunk]);
    while (at + HEADER_BYTES <= bytes.length) {
      const [type, flags] = [bytes[at + 3], bytes[at + 4]];
      if (type === DATA) console.log(flags & END_STREAM ? 'END_STREAM' : 'DATA');
      if (type === RST_STREAM) {
        console.log('RST_STREAM');
        process.exit();
      }
      at += HEADER_BYTES + bytes.readUIntBE(at, 3);
    }
  });
}

const server = new Server();
server.register('/a.A/Echo', (call) => call.on('data', (bytes) => call.write(bytes)), same, same, 'bidi');
server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_, port) => {
  const proxy = createServer((socket) => {
    printFrames(socket);
    socket.pipe(connect(port, '127.0.0.1')).pipe(socket);
  }).listen(0, '127.0.0.1', () => {
    const client = new Client(`127.0.0.1:${proxy.address().port}`, credentials.createInsecure());
    const call = client.makeBidiStreamRequest('/a.A/Echo', same, same);
    call.on('error', () => undefined).on('data', () => call.cancel());
    call.write(Buffer.from('x'));
  });
});
JS
output=$(node call.cjs)
echo "$output"
[ "$output" = $'DATA\nEND_STREAM\nRST_STREAM' ]
