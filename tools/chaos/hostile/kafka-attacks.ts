// Attacks on the Kafka listener. Complete and incomplete requests of unusual size, number and speed.
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import {
  apiVersions,
  createTopics,
  fetch,
  joinGroup,
  metadata,
  produce,
  saslAuthenticate,
  saslHandshake,
} from '../../../packages/server/kafka/src/generated/apis.ts';
import { encoded, framed } from '../../../packages/server/kafka/test/raw-client.ts';
import { MIB, running, tcp, type Target, type Timed } from './target.ts';

const REQUEST_BYTES = 12 * MIB;

/**
 * Waits until the socket has sent everything, has responded, or is closed. Limited, because the broker may
 * not read.
 */
const settled = async (socket: Socket, event: 'data' | 'drain', untilMs: number): Promise<void> => {
  if (socket.destroyed) return;
  const over = new AbortController();
  const { signal } = over;
  const ended = [once(socket, event, { signal }), once(socket, 'close', { signal })];
  const waits = [...ended, pause(Math.min(2_000, Math.max(0, untilMs - performance.now())))];
  await Promise.race(waits.map((wait) => wait.catch(() => undefined)));
  over.abort();
};

/** Repeats `attack` with new connections, `parallel` at a time. The broker may close them. */
const connections =
  (
    parallel: number,
    attack: (socket: Socket, untilMs: number) => Promise<void>,
    port: 'kafkaPort' | 'kafkaSaslPort' = 'kafkaPort',
  ): Timed =>
  async (target: Target, untilMs) => {
    const worker = async (): Promise<void> => {
      while (running(untilMs)) {
        const socket = tcp({ host: target.host, port: target[port] });
        await attack(socket, untilMs);
        socket.destroy();
        await pause(1);
      }
    };
    await Promise.all(Array.from({ length: parallel }, worker));
  };

/** Sends the same request again and again, each after the response to the previous one. */
const requests = (parallel: number, request: () => Buffer): Timed =>
  connections(parallel, async (socket, untilMs) => {
    while (running(untilMs) && !socket.destroyed) {
      socket.write(request());
      await settled(socket, 'data', untilMs);
    }
  });

const lazily = <T>(make: () => T): (() => T) => {
  let made: T | undefined;
  return () => (made ??= make());
};

/** Half of a large request. The broker must hold it or give up. */
const halfMessages = connections(200, async (socket, untilMs) => {
  socket.write(framed(Buffer.alloc(REQUEST_BYTES / 2), REQUEST_BYTES));
  while (running(untilMs) && !socket.destroyed) await pause(50);
});

/** A large request in packets of one byte. */
const crumbs = connections(50, async (socket, untilMs) => {
  socket.setNoDelay();
  socket.write(framed(Buffer.alloc(0), REQUEST_BYTES));
  while (running(untilMs) && !socket.destroyed) {
    for (let at = 0; at < 20; at++) socket.write(Buffer.alloc(1));
    await pause(1);
  }
});

let turn = 0;
const noise = Buffer.from(Array.from({ length: 2_000 }, (_, at) => (at * 7919) & 0xff));
const malformed = connections(8, async (socket, untilMs) => {
  const whole = encoded(metadata, 9, { topics: [{ name: 'healthy', topicId: '' }] });
  turn += 1;
  socket.write([framed(noise), noise, framed(whole.subarray(4, 4 + (turn % whole.length)))][turn % 3]!);
  await settled(socket, 'data', untilMs);
});

/** Many large, complete requests at the same time, more than may be in flight. */
const large = lazily(() => {
  const records = Buffer.alloc(REQUEST_BYTES, 1);
  return encoded(produce, 9, {
    acks: -1,
    timeoutMs: 1_000,
    topicData: [{ name: 'healthy', topicId: '', partitionData: [{ index: 0, records }] }],
  });
});
const crowd = requests(64, large);

/** Just below the number of elements that every node accepts in a request. */
const ACCEPTED_ELEMENTS = 16_000;

/** Many topics in a request: few bytes on the wire, many objects in memory, and a response for each. */
const manyTopics = (length: number) =>
  lazily(() =>
    encoded(metadata, 9, { topics: Array.from({ length }, (_, at) => ({ name: `x${at}`, topicId: '' })) }),
  );

/** Fetches with many partitions each that wait for data. */
const manyPartitions = lazily(() => {
  const partition = { partition: 0, fetchOffset: 0, partitionMaxBytes: 1 };
  const partitions = Array.from({ length: ACCEPTED_ELEMENTS }, () => partition);
  return encoded(fetch, 12, {
    maxWaitMs: 300_000,
    minBytes: 1,
    maxBytes: MIB,
    topics: [{ topic: 'quiet', topicId: '', partitions }],
  } as never);
});

const everything = lazily(() =>
  encoded(fetch, 12, {
    maxWaitMs: 0,
    minBytes: 1,
    maxBytes: 2 ** 31 - 1,
    topics: [
      {
        topic: 'backlog',
        topicId: '',
        partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 2 ** 31 - 1 }],
      },
    ],
  } as never),
);

/** Requests large responses and does not read them. */
const slowReader = connections(200, async (socket, untilMs) => {
  socket.pause();
  for (let at = 0; at < 20; at++) socket.write(everything());
  while (running(untilMs) && !socket.destroyed) await pause(50);
});

/** Sends requests without waiting for the responses, and does not read those. */
const pipeline = connections(20, async (socket, untilMs) => {
  socket.pause();
  const many = Buffer.concat(Array.from({ length: 1_000 }, () => encoded(apiVersions, 0, {})));
  while (running(untilMs) && !socket.destroyed) {
    if (!socket.write(many)) await settled(socket, 'drain', untilMs);
  }
});

const silentSockets = connections(2_000, async (socket, untilMs) => {
  while (running(untilMs) && !socket.destroyed) await pause(100);
});

const topicExplosion = requests(8, () => {
  turn += 1;
  const topic = {
    name: `bang-${turn}`,
    numPartitions: 100,
    replicationFactor: 1,
    assignments: [],
    configs: [],
  };
  return encoded(createTopics, 5, { topics: [topic], timeoutMs: 1_000, validateOnly: false });
});

/** Each member is new and has large metadata, which the coordinator keeps until the session ends. */
const members = requests(8, () => {
  turn += 1;
  return encoded(joinGroup, 5, {
    groupId: `group-${turn}`,
    sessionTimeoutMs: 300_000,
    rebalanceTimeoutMs: 300_000,
    memberId: '',
    groupInstanceId: `instance-${turn}`,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: Buffer.alloc(500_000) }],
  });
});

const wrongPasswords = connections(
  32,
  async (socket, untilMs) => {
    turn += 1;
    const user = turn % 2 === 0 ? 'admin' : `nobody-${turn}`;
    socket.write(encoded(saslHandshake, 1, { mechanism: 'PLAIN' }));
    await settled(socket, 'data', untilMs);
    socket.write(encoded(saslAuthenticate, 1, { authBytes: Buffer.from(`\0${user}\0guess-${turn}`) }));
    await settled(socket, 'data', untilMs);
  },
  'kafkaSaslPort',
);

const unauthenticated = connections(
  32,
  async (socket, untilMs) => {
    socket.write(encoded(metadata, 9, { topics: null }));
    await settled(socket, 'data', untilMs);
  },
  'kafkaSaslPort',
);

export const kafkaAttacks: Readonly<Record<string, Timed>> = {
  'kafka-half-messages': halfMessages,
  'kafka-crumbs': crumbs,
  'kafka-malformed': malformed,
  'kafka-crowd': crowd,
  'kafka-many-topics': requests(8, manyTopics(ACCEPTED_ELEMENTS)),
  'kafka-too-many-topics': requests(8, manyTopics(100_000)),
  'kafka-fat-fetches': requests(60, manyPartitions),
  'kafka-slow-reader': slowReader,
  'kafka-huge-fetch': requests(16, everything),
  'kafka-pipeline': pipeline,
  'kafka-silent-sockets': silentSockets,
  'kafka-topic-explosion': topicExplosion,
  'kafka-members': members,
  'kafka-passwords': wrongPasswords,
  'kafka-unauthenticated': unauthenticated,
};
