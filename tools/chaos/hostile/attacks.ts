// Attacks of a hostile client. Each one runs for a given time and uses raw sockets and HTTP/2 or gRPC frames
// that our libraries would never send. All connections come from 127.0.0.2, which distinguishes them from the
// healthy client.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { ClientHttp2Session, ClientHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { gzipSync } from 'node:zlib';
import type { NodeId } from '@tidemark/core';
import { adminService, authService, clusterService, logService } from '@tidemark/grpc';
import { resetConnection } from '@tidemark/launcher';
import { batchOf } from '../../../packages/server/broker/test/harness.ts';
import { encodeHandshake, PROTOCOL_VERSION } from '../../../packages/transport/net/src/peer/handshake.ts';
import { streamed } from '../../../test/streamed-calls.ts';
import { kafkaAttacks } from './kafka-attacks.ts';
import { publicAttacks } from './public-attacks.ts';
import { call, closed, frame, http2, isOpen, repeat, serialized, Sessions } from './raw-grpc.ts';
import { ignore, MIB, running, tcp, type Target, type Timed } from './target.ts';

export type Attack = (target: Target, forMs: number) => Promise<void>;

// Created in advance, so that this does not take up the time of an attack.
const zeros = Buffer.alloc(256 * MIB);
const framedBomb = frame(gzipSync(zeros), 1);
const batchOfZeros = gzipSync(zeros.subarray(0, 80 * MIB));

const gzipBomb: Timed = (target, untilMs) => {
  return repeat(target, untilMs, streamed.Produce.path, () => framedBomb, {
    headers: { 'grpc-encoding': 'gzip' },
    parallel: 4,
  });
};

const batchBomb: Timed = (target, untilMs) => {
  const codecs = { gzip: { compress: () => new Uint8Array(batchOfZeros) } } as never;
  const batches = batchOf(['bomb'], { compression: 'gzip', codecs });
  const message = serialized(streamed.Produce, {
    partitions: [{ topic: 'healthy', partition: 0, batches }],
  });
  return repeat(target, untilMs, streamed.Produce.path, () => message, { parallel: 4 });
};

const oversize: Timed = (target, untilMs) => {
  const chunk = frame(Buffer.alloc(4 * MIB), 0, 0xffff_ffff);
  return repeat(target, untilMs, streamed.Produce.path, () => chunk);
};

const malformedFrames: Timed = (target, untilMs) => {
  let turn = 0;
  const noise = Buffer.from(Array.from({ length: 2_000 }, (_, at) => (at * 7919) & 0xff));
  return repeat(
    target,
    untilMs,
    streamed.Produce.path,
    () => {
      turn += 1;
      return [frame(noise, 1), frame(noise, 255), noise, frame(noise, 0, 9), noise.subarray(0, 3)][turn % 5]!;
    },
    { headers: { 'grpc-encoding': 'gzip' } },
  );
};

const declaredCounts: Timed = (target, untilMs) => {
  // Empty topics of two bytes each, above and below the limit for the size of a request.
  const messages = [1_200_000, 1_000_000].map((bytes) => frame(Buffer.alloc(bytes, Buffer.of(0x0a, 0x00))));
  let turn = 0;
  return repeat(target, untilMs, adminService.CreateTopics.path, () => messages[turn++ % 2]!);
};

const deepNesting: Timed = (target, untilMs) => {
  // Nested groups, one byte each, up to the maximum request size.
  const message = frame(Buffer.alloc(1_000_000, 0x0b));
  return repeat(target, untilMs, clusterService.GetMetadata.path, () => message);
};

const badBatches: Timed = (target, untilMs) => {
  let turn = 0;
  return repeat(target, untilMs, streamed.Produce.path, () => {
    const batches = batchOf(['some', 'records', 'x'.repeat(10_000)]);
    turn += 1;
    if (turn % 3 === 0) batches[70]! ^= 1;
    else if (turn % 3 === 1) batches.writeInt32BE(2 ** 30, 8);
    else batches.writeInt32BE(2 ** 31 - 1, 57);
    return serialized(streamed.Produce, { partitions: [{ topic: 'healthy', partition: 0, batches }] });
  });
};

const paths: Timed = (target, untilMs) => {
  const topics = ['../../etc', '..', '.', 'a/b', 'a\0b', '%2e%2e'].map((name) => ({
    name,
    partitionCount: 1,
  }));
  const message = serialized(adminService.CreateTopics, { topics });
  return repeat(target, untilMs, adminService.CreateTopics.path, () => message);
};

const topicExplosion: Timed = (target, untilMs) => {
  let turn = 0;
  return repeat(target, untilMs, adminService.CreateTopics.path, () => {
    turn += 1;
    return serialized(adminService.CreateTopics, { topics: [{ name: `boom-${turn}`, partitionCount: 100 }] });
  });
};

const rapidReset: Timed = async (target, untilMs) => {
  const sessions = new Sessions(target);
  while (running(untilMs)) {
    for (let at = 0; at < 100; at++) call(sessions.current, streamed.Fetch.path).close(8);
    await pause(1);
  }
  sessions.close();
};

const halfOpenStreams: Timed = async (target, untilMs) => {
  const sessions = Array.from({ length: 10 }, () => http2(target, target.port));
  for (let opened = 0; opened < 1_000 && running(untilMs); opened += 100) {
    for (const session of sessions) {
      for (let at = 0; at < 100 && isOpen(session); at++) call(session, logService.ProduceStream.path);
      await pause(1);
    }
  }
  while (running(untilMs)) await pause(50);
  for (const session of sessions) session.destroy();
};

const controlFrames: Timed = async (target, untilMs) => {
  const sessions = new Sessions(target);
  while (running(untilMs)) {
    const session = sessions.current;
    if (session.connecting) await pause(1);
    else {
      for (let at = 0; at < 50 && !session.destroyed; at++) {
        session.ping(ignore);
        session.settings({ initialWindowSize: 65_535 + at });
      }
    }
    await pause(1);
  }
  sessions.close();
};

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const frameHead = (length: number, type: number, flags: number, stream: number): Buffer => {
  const head = Buffer.alloc(9);
  head.writeUIntBE(length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return head;
};

const continuationFlood: Timed = async (target, untilMs) => {
  const chunk = Buffer.alloc(16_000, 0x40);
  while (running(untilMs)) {
    const socket = tcp(target);
    socket.write(PREFACE);
    socket.write(frameHead(0, 4, 0, 0));
    socket.write(Buffer.concat([frameHead(1, 1, 0, 1), Buffer.from([0x82])]));
    for (let at = 0; at < 200 && !socket.destroyed; at++) {
      socket.write(Buffer.concat([frameHead(chunk.length, 9, 0, 1), chunk]));
      await pause(0);
    }
    socket.destroy();
  }
};

const silentSockets: Timed = async (target, untilMs) => {
  const sockets: Socket[] = [];
  while (running(untilMs)) {
    while (sockets.length < 2_000) sockets.push(tcp(target));
    await pause(50);
    for (let at = 0; at < sockets.length; at++) if (sockets[at]!.destroyed) sockets[at] = tcp(target);
  }
  for (const socket of sockets) socket.destroy();
};

const slowLoris: Timed = async (target, untilMs) => {
  const session = http2(target, target.port);
  const open = (): ClientHttp2Stream => {
    const stream = call(session, streamed.Produce.path);
    stream.write(frame(Buffer.alloc(1), 0, 1_000_000));
    return stream;
  };
  const streams = Array.from({ length: 500 }, open);
  while (running(untilMs)) {
    for (const stream of streams) if (!stream.destroyed) stream.write(Buffer.alloc(1));
    await pause(100);
  }
  session.destroy();
};

const slowReader: Timed = async (target, untilMs) => {
  const sessions = Array.from({ length: 5 }, () => http2(target, target.port));
  const message = serialized(logService.FetchStream, {
    add: [{ topic: 'backlog', partition: 0 }],
    creditBytes: 2 ** 40,
  });
  for (const session of sessions) {
    for (let at = 0; at < 20; at++) {
      const stream = call(session, logService.FetchStream.path);
      stream.pause();
      stream.write(message);
    }
  }
  while (running(untilMs)) await pause(50);
  for (const session of sessions) session.destroy();
};

const hugeFetch: Timed = (target, untilMs) => {
  const partitions = [{ topic: 'backlog', partition: 0, fetchOffset: 0, partitionMaxBytes: 2 ** 31 - 1 }];
  const message = serialized(streamed.Fetch, { maxBytes: 2 ** 31 - 1, partitions });
  return repeat(target, untilMs, streamed.Fetch.path, () => message, { parallel: 16 });
};

/** Sends most of each message but never its end. The broker must hold the partial messages or give up. */
const halfMessages: Timed = async (target, untilMs) => {
  const most = frame(Buffer.alloc(6 * MIB), 0, 12 * MIB);
  const sessions = Array.from({ length: 8 }, () => new Sessions(target));
  const worker = async (at: number): Promise<void> => {
    while (running(untilMs)) {
      const stream = call(sessions[at % sessions.length]!.current, logService.ProduceStream.path);
      stream.write(most);
      await Promise.race([closed(stream), pause(Math.max(0, untilMs - performance.now()))]);
      await pause(1);
    }
  };
  await Promise.all(Array.from({ length: 200 }, (_, at) => worker(at)));
  for (const session of sessions) session.close();
};

/**
 * Sends a message in frames of one byte each. This needs ten bytes on the wire per byte of data, plus the
 * memory for each piece.
 */
const crumbs: Timed = async (target, untilMs) => {
  // HEADERS of POST /tidemark.internal.v1.LogService/ProduceStream: two indexed fields, and three with names
  // from the static table.
  const literal = (index: number[], value: string): Buffer =>
    Buffer.concat([Buffer.from(index), Buffer.from([value.length]), Buffer.from(value)]);
  const headers = Buffer.concat([
    Buffer.from([0x83, 0x86]),
    literal([0x04], logService.ProduceStream.path),
    literal([0x01], 'broker'),
    literal([0x0f, 0x10], 'application/grpc'),
  ]);
  const crumb = Buffer.concat([frameHead(1, 0, 0, 1), Buffer.from([0])]);
  const many = Buffer.concat(Array.from({ length: 2_000 }, () => crumb));
  const worker = async (): Promise<void> => {
    while (running(untilMs)) {
      const socket = tcp(target);
      const declared = frame(Buffer.alloc(0), 0, 12 * MIB);
      socket.write(
        Buffer.concat([PREFACE, frameHead(0, 4, 0, 0), frameHead(headers.length, 1, 4, 1), headers]),
      );
      socket.write(Buffer.concat([frameHead(declared.length, 0, 0, 1), declared]));
      while (running(untilMs) && !socket.destroyed) {
        if (socket.writableLength <= MIB) socket.write(many);
        await pause(socket.writableLength > MIB ? 1 : 0);
      }
      socket.destroy();
    }
  };
  await Promise.all(Array.from({ length: 4 }, worker));
};

/**
 * Sends many large, complete requests at the same time, more than may be in flight. The waiting ones need
 * memory.
 */
const crowd: Timed = (target, untilMs) => {
  const batches = Buffer.alloc(12 * MIB, 1);
  const message = serialized(streamed.Produce, {
    partitions: [{ topic: 'healthy', partition: 0, batches }],
  });
  return repeat(target, untilMs, streamed.Produce.path, () => message, { parallel: 64 });
};

/**
 * Fetches with fifty thousand partitions each: one megabyte on the wire, fifty in memory, and a result for
 * each partition.
 */
const fatFetches: Timed = async (target, untilMs) => {
  const partitions = Array.from({ length: 50_000 }, () => ({
    topic: 'quiet',
    partition: 0,
    partitionMaxBytes: 1,
  }));
  const message = serialized(streamed.Fetch, { maxWaitMs: 300_000, minBytes: 1, partitions });
  const sessions = new Sessions(target);
  const worker = async (): Promise<void> => {
    while (running(untilMs)) {
      const stream = call(sessions.current, streamed.Fetch.path);
      stream.end(message);
      await Promise.race([closed(stream), pause(Math.max(0, untilMs - performance.now()))]);
      await pause(1);
    }
  };
  await Promise.all(Array.from({ length: 60 }, worker));
  sessions.close();
};

const connectionChurn: Timed = async (target, untilMs) => {
  while (running(untilMs)) {
    const sockets = Array.from({ length: 50 }, () => tcp(target));
    for (const socket of sockets) socket.write(PREFACE);
    await pause(10);
    for (const socket of sockets) resetConnection(socket);
  }
};

/** Sends a unary request. Returns the response, or undefined if there is none. */
function send<I, O>(
  session: ClientHttp2Session,
  method: {
    path: string;
    requestSerialize: (request: I) => Buffer;
    responseDeserialize: (bytes: Buffer) => O;
  },
  request: I,
): Promise<O | undefined> {
  const stream = call(session, method.path);
  const parts: Buffer[] = [];
  stream.on('data', (part: Buffer) => parts.push(part));
  stream.end(frame(method.requestSerialize(request)));
  return Promise.race([closed(stream), pause(2_000)]).then(() => {
    const response = Buffer.concat(parts);
    return response.length < 5 ? undefined : method.responseDeserialize(response.subarray(5));
  });
}

/** Complete SCRAM exchanges with invalid proofs, for an existing user and for unknown ones. */
const passwordGuessing: Timed = async (target, untilMs) => {
  const sessions = new Sessions(target, target.saslPort);
  let turn = 0;
  const worker = async (): Promise<void> => {
    while (running(untilMs)) {
      turn += 1;
      const user = turn % 2 === 0 ? 'admin' : `nobody-${turn}`;
      const begun = await send(sessions.current, authService.StartAuthentication, {
        mechanism: 'SCRAM-SHA-256',
        clientFirst: Buffer.from(`n,,n=${user},r=abcdefghijklmnop`),
      });
      const nonce = /r=([^,]+)/.exec(begun?.serverFirst.toString() ?? '')?.[1] ?? '';
      const proof = Buffer.alloc(32, turn).toString('base64');
      const done = await send(sessions.current, authService.FinishAuthentication, {
        exchangeId: begun?.exchangeId ?? '',
        clientFinal: Buffer.from(`c=biws,r=${nonce},p=${proof}`),
      });
      if (done !== undefined && done.token !== '') throw new Error('an invalid proof was accepted');
    }
  };
  await Promise.all(Array.from({ length: 32 }, worker));
  sessions.close();
};

/** Admin requests without authentication or with invalid tokens. */
const unauthenticatedAdmin: Timed = (target, untilMs) => {
  const topics = [{ name: 'stolen', partitionCount: 1 }];
  const message = serialized(adminService.CreateTopics, { topics });
  let turn = 0;
  return repeat(target, untilMs, adminService.CreateTopics.path, () => message, {
    port: target.saslPort,
    parallel: 32,
    get headers() {
      turn += 1;
      return { authorization: `Bearer ${Buffer.alloc(32, turn).toString('base64url')}` };
    },
  });
};

/**
 * Connects to the listener for nodes with a client certificate, without a certificate and without TLS, and
 * sends node messages to the listener for clients.
 */
const posingAsNode: Timed = async (target, untilMs) => {
  const { host, port, peerPort } = target;
  const length = Buffer.alloc(4);
  length.writeUInt32BE(1_000);
  const hello = encodeHandshake({ version: PROTOCOL_VERSION, from: 2 as NodeId, to: 1 as NodeId });
  const messages = Buffer.concat([hello, length, Buffer.alloc(1_000), length, Buffer.alloc(999)]);
  const cert = readFileSync(target.clientCertificate);
  const key = readFileSync(target.clientKey);
  const attack = async (open: () => Socket): Promise<void> => {
    while (running(untilMs)) {
      const socket = open();
      socket.on('error', ignore);
      socket.resume();
      socket.write(messages);
      await Promise.race([once(socket, 'close').catch(ignore), pause(1_000)]);
      socket.destroy();
    }
  };
  const overTls = (shown: { cert?: Buffer; key?: Buffer }) => () =>
    connectTls({ socket: tcp({ host, port: peerPort }), ...shown, rejectUnauthorized: false });
  await Promise.all([
    attack(overTls({ cert, key })),
    attack(overTls({ cert, key })),
    attack(overTls({})),
    ...Array.from({ length: 8 }, () => attack(() => tcp({ host, port: peerPort }))),
    ...Array.from({ length: 2 }, () => attack(() => tcp({ host, port }))),
  ]);
};

/** Fills the heap with streams, and sends requests that need much of it, too. */
const fullHeap: Timed = async (target, untilMs) => {
  const { 'idle-producers': streams, 'tiny-records': records } = publicAttacks;
  const { 'kafka-many-topics': accepted, 'kafka-too-many-topics': refused } = kafkaAttacks;
  await Promise.all([streams, records, accepted, refused].map((attack) => attack!(target, untilMs)));
};

const timed: Readonly<Record<string, Timed>> = {
  'gzip-bomb': gzipBomb,
  'batch-bomb': batchBomb,
  oversize,
  'half-messages': halfMessages,
  crumbs,
  crowd,
  'malformed-frames': malformedFrames,
  'declared-counts': declaredCounts,
  'deep-nesting': deepNesting,
  'bad-batches': badBatches,
  'paths-as-names': paths,
  'topic-explosion': topicExplosion,
  'rapid-reset': rapidReset,
  'half-open-streams': halfOpenStreams,
  'control-frames': controlFrames,
  'continuation-flood': continuationFlood,
  'silent-sockets': silentSockets,
  'slow-loris': slowLoris,
  'slow-reader': slowReader,
  'huge-fetch': hugeFetch,
  'fat-fetches': fatFetches,
  'connection-churn': connectionChurn,
  'password-guessing': passwordGuessing,
  'unauthenticated-admin': unauthenticatedAdmin,
  'posing-as-node': posingAsNode,
  ...kafkaAttacks,
  ...publicAttacks,
  'full-heap': fullHeap,
};

/**
 * In the order of the threat table: sizes, frames, HTTP/2, counts, batches, names, changes, readers,
 * connections, passwords, administration, nodes, the Kafka listener.
 */
export const attacks: Readonly<Record<string, Attack>> = Object.fromEntries(
  Object.entries(timed).map(([name, attack]) => [
    name,
    (target: Target, forMs: number) => attack(target, performance.now() + forMs),
  ]),
);
