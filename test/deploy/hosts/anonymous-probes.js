// Calls every listener for clients and nodes without credentials, with and without TLS, for as long as a test
// runs.
import { Buffer } from 'node:buffer';
import http from 'node:http';
import http2 from 'node:http2';
import net from 'node:net';
import tls from 'node:tls';
import { pause } from '../compose/steps.js';

const TIMEOUT_MS = 2_000;
/** A listener that is down is called more often, so that its first moments are covered. */
const INTERVAL_MS = { down: 300, up: 3_000 };
/** UNAVAILABLE while a node starts or stops, and UNAUTHENTICATED. A denial by an ACL would come too late. */
const GRPC_REFUSALS = ['14', '16'];
const HTTP_REFUSALS = [401, 503];
/** Requests of version 0 with their size, correlation ID 1 and an empty client ID. */
const KAFKA_METADATA = Buffer.from('0000000e' + '00030000' + '00000001' + '0000' + '00000000', 'hex');
export const KAFKA_API_VERSIONS = Buffer.from('0000000a' + '00120000' + '00000001' + '0000', 'hex');

const grpcProbe =
  (refusals) =>
  (socket, done, { headers }) => {
    const session = http2
      .connect('http://node', { createConnection: () => socket })
      .on('error', () => done());
    const onHeaders = ({ 'grpc-status': status = '0' }) =>
      done(refusals.includes(status) ? undefined : `status ${status}`);
    session
      .request({
        ':method': 'POST',
        ':path': '/tidemark.v1.AdminService/ListTopics',
        'content-type': 'application/grpc',
        te: 'trailers',
        ...headers,
      })
      .on('response', (response) => 'grpc-status' in response && onHeaders(response))
      .on('trailers', onHeaders)
      .on('data', () => done('a message'))
      .on('error', () => done())
      .end(Buffer.alloc(5));
  };

function kafkaProbe(socket, done, { request = KAFKA_METADATA }) {
  // A response begins with its size, and so with a zero. A TLS alert does not.
  socket.on('data', (bytes) => done(bytes[0] === 0 ? 'a response' : undefined)).write(request);
}

function consoleProbe(socket, done, { path = '/api/topics' }) {
  http
    .get({ path, createConnection: () => socket })
    .on('response', ({ statusCode }) =>
      done(HTTP_REFUSALS.includes(statusCode) ? undefined : `status ${statusCode}`),
    )
    .on('error', () => done());
}

const LISTENERS = {
  CLIENT: { port: 9290, ALPNProtocols: ['h2'], send: grpcProbe(GRPC_REFUSALS) },
  // These two must not respond at all without a certificate.
  CLIENT_ADMIN: { port: 9294, ALPNProtocols: ['h2'], send: grpcProbe([]) },
  PEER: { port: 9291, ALPNProtocols: ['h2'], send: grpcProbe([]) },
  KAFKA: { port: 9092, send: kafkaProbe },
  CONSOLE: { port: 9293, send: consoleProbe },
};

/** Resolves with what the listener has served, if anything, and with the fingerprint of its certificate. */
export function probe(
  host,
  listener,
  { isPlain = false, cert, key, timeoutMs = TIMEOUT_MS, ...request } = {},
) {
  const { send, ...target } = LISTENERS[listener];
  return new Promise((resolve) => {
    const socket = (isPlain ? net : tls).connect({ host, ...target, cert, key, rejectUnauthorized: false });
    let fingerprint;
    const done = (served) => {
      resolve({ served, fingerprint });
      // The HTTP/2 session is still reading from the socket while it reports a response.
      void pause(0).then(() => socket.destroy());
    };
    AbortSignal.timeout(timeoutMs).addEventListener('abort', () => done());
    socket.on('error', () => done()).on('close', () => done());
    socket.once(isPlain ? 'connect' : 'secureConnect', () => {
      if (!isPlain) fingerprint = socket.getPeerCertificate().fingerprint256;
      send(socket, done, request);
    });
  });
}

export const listenerNames = Object.keys(LISTENERS);

export class AnonymousProbes {
  #isStopped = false;
  #loops;
  /** Descriptions of the calls that were served. */
  served = new Set();
  /** The number of calls that reached a running listener with TLS, by host and listener. */
  reached = new Map();

  constructor(hosts) {
    this.#loops = hosts.flatMap((host) => listenerNames.map((listener) => this.#repeat(host, listener)));
  }

  async #repeat(host, listener) {
    const target = `${listener} at ${host}`;
    this.reached.set(target, 0);
    for (let isPlain = false; !this.#isStopped; isPlain = !isPlain) {
      const { served, fingerprint } = await probe(host, listener, { isPlain });
      if (served !== undefined) this.served.add(`${target}: ${served}`);
      if (fingerprint !== undefined) this.reached.set(target, this.reached.get(target) + 1);
      await pause(fingerprint === undefined ? INTERVAL_MS.down : INTERVAL_MS.up);
    }
  }

  async stop() {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }
}
