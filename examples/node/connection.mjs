// What all examples share: the channel, retries, and streams with heartbeats.
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { checkServerIdentity } from 'node:tls';
import grpc from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';

const PROTOS = `${import.meta.dirname}/proto`;
const HEARTBEAT_MS = 1000;
export const liveness = { heartbeatIntervalMs: HEARTBEAT_MS, clientTimeoutMs: 10_000 };
export const maxMessageBytes = 2 ** 31 - 1; // With the default of 4 MiB, larger records lose their content.
const PROXY_OUTAGES = ['INTERNAL', 'CANCELLED', 'UNKNOWN', 'UNIMPLEMENTED'];
const RETRIABLE = new Set(['UNAVAILABLE', 'DEADLINE_EXCEEDED', 'RESOURCE_EXHAUSTED', ...PROXY_OUTAGES]);

const options = { includeDirs: [PROTOS], longs: Number, defaults: true, oneofs: true };
const files = ['tidemark/v1/records.proto', 'tidemark/v1/queues.proto'];
const { tidemark } = grpc.loadPackageDefinition(loadSync(files, options));

/**
 * grpc-js sends an IP address as the TLS server name, which Node 26 refuses. These options send a placeholder
 * instead, and require a certificate for one of the addresses.
 */
function tlsOptionsFor(target) {
  const addresses = target.replace(/^(ipv[46]:|dns:\/*)/, '').split(',');
  const hosts = addresses.map((address) => address.replace(/:\d+$|[[\]]/g, ''));
  if (!hosts.every(isIP)) return {};
  function checkAddresses(_placeholder, certificate) {
    const errors = hosts.map((host) => checkServerIdentity(host, certificate));
    return errors.includes(undefined) ? undefined : errors[0];
  }
  return {
    verifyOptions: { checkServerIdentity: checkAddresses },
    channelOptions: { 'grpc.ssl_target_name_override': 'tidemark.invalid' },
  };
}

function connect() {
  const { BROKER_ADDRESS = '127.0.0.1:9290', BROKER_CA_FILE, BROKER_USER, BROKER_PASSWORD } = process.env;
  const { verifyOptions, channelOptions } = tlsOptionsFor(BROKER_ADDRESS);
  let credentials = grpc.credentials.createInsecure();
  if (BROKER_CA_FILE || BROKER_USER) {
    const authorities = BROKER_CA_FILE ? readFileSync(BROKER_CA_FILE) : null;
    credentials = grpc.credentials.createSsl(authorities, null, null, verifyOptions);
  }
  if (BROKER_USER) {
    const header = new grpc.Metadata();
    header.set(
      'authorization',
      `Basic ${Buffer.from(`${BROKER_USER}:${BROKER_PASSWORD}`).toString('base64')}`,
    );
    const login = grpc.credentials.createFromMetadataGenerator((_, done) => done(null, header));
    credentials = grpc.credentials.combineChannelCredentials(credentials, login);
  }
  const channel = new grpc.Channel(BROKER_ADDRESS, credentials, {
    ...channelOptions,
    'grpc.service_config': readFileSync(`${PROTOS}/tidemark/v1/service-config.json`, 'utf8'),
    'grpc.max_receive_message_length': maxMessageBytes,
    'grpc.use_local_subchannel_pool': 1, // A new channel gets new connections.
  });
  const stub = (name) => new tidemark.v1[name](BROKER_ADDRESS, credentials, { channelOverride: channel });
  return { channel, recordService: stub('RecordService'), queueService: stub('QueueService') };
}

/** A failure without a gRPC status, after which another attempt may succeed. */
export class TryAgain extends Error {}

let shared = connect();
export const close = () => shared.channel.close();

/** Calls `attempt(connection)` until it resolves, its error is final, or `giveUp` is true. */
export async function retry(attempt, giveUp = () => false) {
  for (let delayMs = 100; ; delayMs = Math.min(2 * delayMs, 1000)) {
    const beganMs = performance.now();
    const connection = shared;
    try {
      return await attempt(connection);
    } catch (error) {
      if (giveUp() || !(error instanceof TryAgain || RETRIABLE.has(grpc.status[error.code]))) throw error;
      console.error('trying again:', error.message);
    }
    // The old channel would keep using a dead host. A new one uses only the brokers that answer.
    if (connection === shared) {
      close(); // Running calls continue.
      shared = connect();
    }
    if (performance.now() - beganMs > 5000) delayMs = 100;
    await sleep((delayMs * (1 + Math.random())) / 2);
  }
}

/**
 * Runs `body(send, receive)` on a call with streams in both directions. It then closes the sending side, and
 * waits until the broker has handled all requests.
 */
export async function withStream(call, body) {
  call.on('error', () => {}); // The iterator throws the error.
  const responses = call[Symbol.asyncIterator]();
  const send = (request) => call.writable && call.write(request);
  const heartbeats = setInterval(send, HEARTBEAT_MS, { heartbeat: {} });
  // The watchdog runs only here, so slow processing does not trigger it.
  async function receive() {
    const watchdog = setTimeout(() => call.cancel(), 3 * HEARTBEAT_MS);
    const { done, value } = await responses.next().finally(() => clearTimeout(watchdog));
    if (done && !call.writableEnded) throw new TryAgain('the stream has ended early');
    return value;
  }
  try {
    await body(send, receive);
    call.end();
    while (await receive());
  } finally {
    clearInterval(heartbeats);
    call.cancel();
  }
}
