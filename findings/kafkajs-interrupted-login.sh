#!/usr/bin/env bash
# kafkajs 2.2.4: a connection that is lost during a SCRAM login counts as a rejected login.
#
# kafkajs retries if a broker closes the connection at SaslHandshake. If that happens one request later, at SaslAuthenticate, it wraps the
# connection error in an error that is not retriable, without its cause. A consumer restarts itself only after retriable errors, so the restart of
# a broker at that moment stops it, although its password is right.
#
# The stub broker here answers ApiVersions and SaslHandshake, and goes away at one of the two requests.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$folder" kafkajs@2.2.4 >/dev/null

cat >login.js <<'JS'
const { once } = require('node:events');
const { createServer } = require('node:net');
const { Kafka, logLevel } = require('kafkajs');
const Encoder = require('kafkajs/src/protocol/encoder');

const API_KEYS = { SaslHandshake: 17, ApiVersions: 18, SaslAuthenticate: 36 };

function respond(request) {
  const body = new Encoder().writeInt32(request.readInt32BE(8)).writeInt16(0);
  if (request.readInt16BE(4) === API_KEYS.SaslHandshake) body.writeArray(['SCRAM-SHA-256'], 'string');
  else body.writeArray(Object.values(API_KEYS).map((key) => new Encoder().writeInt16(key).writeInt16(0).writeInt16(1))).writeInt32(0);
  return new Encoder().writeBytes(body.buffer).buffer;
}

async function loseConnectionAt(name) {
  let attempts = 0;
  const broker = createServer((socket) => {
    attempts += 1;
    socket.on('data', (request) => (request.readInt16BE(4) === API_KEYS[name] ? socket.end() : socket.write(respond(request))));
  });
  await once(broker.listen(0, '127.0.0.1'), 'listening');
  const consumer = new Kafka({
    brokers: [`127.0.0.1:${broker.address().port}`],
    sasl: { mechanism: 'scram-sha-256', username: 'shop', password: 'secret' },
    retry: { retries: 3, initialRetryTime: 50 },
    logLevel: logLevel.NOTHING,
  }).consumer({ groupId: 'shop' });
  const error = await consumer.connect().catch((thrown) => thrown);
  console.log(`${name}: ${error.name}, attempts: ${attempts}`);
  broker.close();
}

loseConnectionAt('SaslHandshake').then(() => loseConnectionAt('SaslAuthenticate'));
JS

seen=$(node login.js)
expected='SaslHandshake: KafkaJSNumberOfRetriesExceeded, attempts: 4
SaslAuthenticate: KafkaJSSASLAuthenticationError, attempts: 1'
echo "$seen"
[ "$seen" = "$expected" ] || { echo "the behavior has changed; before it was:"; echo "$expected"; exit 1; }
