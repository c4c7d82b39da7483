// The limit on the memory of clients holds only if every price is an upper bound. For every RPC and Kafka
// API, this test keeps many requests open, first in their handlers and then without reading the responses.
// The heap that is freed when they end must be at most the charge that is released.
//
// With PRICES=show in the environment, the test prints the heap and the charge of each load.

import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { expect } from 'chai';
import { adminService, Channel, methodSchemas, publicAdminService, type MethodSchema } from '@tidemark/grpc';
import { temporaryFolder } from '../../../packages/server/broker/test/harness.ts';
import { handlers } from '../../../packages/server/kafka/src/requests/index.ts';
import { encoded } from '../../../packages/server/kafka/test/raw-client.ts';
import { grpcRequest, kafkaRequest, PARTITION_COUNT, QUEUE, TOPIC, type Filling } from './filled-requests.ts';

/** What the heap of an idle node changes between two measurements, for example by compiling code. */
const NOISE_BYTES = 400 * 1024;

interface Load extends Omit<Filling, 'topicId'> {
  readonly callCount: number;
  readonly namesTopic: boolean;
}

const LOADS: Readonly<Record<string, Load>> = {
  // A node with 1 GiB allows 16,384 entries with a result.
  largest: { callCount: 2, entryCount: 16_000, isNested: false, namesTopic: false },
  nested: { callCount: 10, entryCount: 900, isNested: true, namesTopic: false },
  existing: { callCount: 20, entryCount: PARTITION_COUNT, isNested: true, namesTopic: true },
  small: { callCount: 100, entryCount: 1, isNested: false, namesTopic: true },
};

/** These would destroy what the later loads need. They name only missing resources. */
const DESTRUCTIVE = /^(Delete(Topic|Queue|Records)|Remove|(Create|Add)Partitions$|AlterQueue|UpdateQueue)/;

/** Valid first messages of the streams that reject a filled one. The test requires that these stay open. */
const OPENINGS: Readonly<Record<string, (filling: Filling, at: number) => object>> = {
  ReadRecords: () => ({ topic: TOPIC, follow: true, start: { earliest: {} } }),
  ConsumeRecords: (_, at) => ({ join: { group: `group-${at}`, topics: [TOPIC], start: { earliest: {} } } }),
  ProduceRecordStream: () => ({ start: { topics: [TOPIC] } }),
  ProcessJobs: () => ({ start: { queue: QUEUE } }),
  WatchJobs: () => ({ queue: QUEUE }),
  FetchStream: ({ entryCount, topicId }) => ({
    creditBytes: 1_000_000,
    add: Array.from({ length: entryCount }, (_, partition) => ({
      topic: topicId ? TOPIC : 'missing',
      partition,
    })),
  }),
  JobEventStream: ({ entryCount }) => ({
    queue: QUEUE,
    queries: Array.from({ length: Math.min(entryCount, 1000) }, (_, at) => ({
      correlationId: at + 1,
      id: `job-${at}`.padEnd(200, 'x'),
      wait: true,
      maxCount: 1,
    })),
  }),
};

interface Measurement {
  readonly heapBytes: number;
  readonly chargedBytes: number;
  readonly startedCount: number;
}

/** Opens calls, and returns the function that closes their connections. */
type Open = () => Promise<() => void>;

describe('the prices of calls @extended', () => {
  const folder = temporaryFolder();
  let child: ChildProcess;
  let ports: Record<string, number>;
  let topicId: string;

  const pending = new Map<number, (result: never) => void>();

  function command<Result>(name: string, argument?: unknown): Promise<Result> {
    const id = pending.size;
    child.send([id, name, argument]);
    return new Promise((resolve) => void pending.set(id, resolve));
  }

  before(async () => {
    const settings = {
      'log.dirs': folder,
      listeners: 'CLIENT://127.0.0.1:0,KAFKA://127.0.0.1:0,PEER://127.0.0.1:0',
      'offsets.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
      'schedules.topic.num.partitions': '1',
      'group.initial.rebalance.delay.ms': '0',
    };
    child = fork(new URL('measured-node.js', import.meta.url), [JSON.stringify(settings)], {
      execArgv: ['--expose-gc', '--no-flush-bytecode', '--single-threaded-gc'],
    });
    child.on('exit', () => child.emit('error', new Error('the node has exited')));
    [ports] = (await once(child, 'message')) as [Record<string, number>];
    child.on('message', ([id, result]: [number, never]) => pending.get(id)!(result));
    const channel = new Channel(`127.0.0.1:${ports['CLIENT']}`);
    const topics = [{ name: TOPIC, partitionCount: PARTITION_COUNT, replicationFactor: 1 }];
    const { results } = await channel.unary(
      adminService.CreateTopics,
      { topics, timeoutMs: 60_000 },
      { timeoutMs: 60_000 },
    );
    topicId = results[0]!.topicId;
    await channel.unary(publicAdminService.DeclareQueue, { queue: QUEUE });
    channel.close();
  });

  after(async () => {
    child.removeAllListeners('exit').kill('SIGKILL');
    await once(child, 'exit');
    rmSync(folder, { recursive: true, force: true });
  });

  /** The client announces a window of 0, so the node cannot send it any response. */
  function overGrpc(
    method: MethodSchema,
    callCount: number,
    request: (at: number) => object,
    connectionCount = 1,
  ): Open {
    const frameOf = (at: number): Buffer => {
      const frame = Buffer.concat([Buffer.alloc(5), method.requestSerialize(request(at))]);
      frame.writeUInt32BE(frame.length - 5, 1);
      return frame;
    };
    const first = frameOf(0);
    return async () => {
      const sessions = Array.from({ length: connectionCount }, () =>
        connectHttp2(`http://127.0.0.1:${ports['CLIENT']}`, { settings: { initialWindowSize: 0 } }).on(
          'error',
          ignore,
        ),
      );
      const written = Array.from({ length: callCount }, (_, at) => {
        const headers = { ':method': 'POST', ':path': method.path, 'content-type': 'application/grpc' };
        const stream = sessions[at % connectionCount]!.request(headers).on('error', ignore);
        const frame = first.length > 1000 ? first : frameOf(at);
        return new Promise((resolve) => {
          stream.on('response', resolve).on('close', resolve).write(frame, resolve);
          if (!method.requestStream) stream.end();
        });
      });
      await Promise.all(written);
      await Promise.all(sessions.map((session) => new Promise((resolve) => session.ping(resolve))));
      return () => sessions.forEach((session) => session.destroy());
    };
  }

  function overKafka(frame: Buffer, callCount: number): Open {
    return async () => {
      const sockets = Array.from({ length: callCount }, () =>
        connect(ports['KAFKA']!, '127.0.0.1').on('error', ignore),
      );
      await Promise.all(sockets.map((socket) => new Promise((resolve) => socket.write(frame, resolve))));
      return () => sockets.forEach((socket) => socket.destroy());
    };
  }

  /**
   * Returns the heap and the charge of the calls while their handlers run, and while their responses are
   * unread.
   */
  async function measure(open: Open, isThorough: boolean): Promise<readonly Measurement[]> {
    await command('closeGate');
    const close = await open();
    const running = await command<Measurement>('measure', { isThorough });
    await command('openGate');
    const unread = await command<Measurement>('measure', { isThorough });
    close();
    const rest = await command<Measurement>('measure', { isClosed: true, isThorough });
    return [running, unread].map(({ heapBytes, chargedBytes, startedCount }) => ({
      heapBytes: heapBytes - rest.heapBytes,
      chargedBytes: chargedBytes - rest.chargedBytes,
      startedCount,
    }));
  }

  /**
   * Returns the phases in which the heap exceeds the charge. Background work can disturb one attempt, but not
   * all.
   */
  async function findExcess(label: string, open: Open, minChargedBytes = 0): Promise<readonly string[]> {
    let excess: string[] = [];
    for (let attempt = 0; attempt < 3; attempt++) {
      const phases = await measure(open, attempt > 0);
      const texts = phases.map(
        ({ heapBytes, chargedBytes }, at) =>
          `${label}, ${at === 0 ? 'running' : 'unread'}: ${heapBytes >> 10} KiB of heap, ${chargedBytes >> 10} KiB charged`,
      );
      if (process.env['PRICES'] === 'show') process.stdout.write(`${texts.join('\n')}\n`);
      excess = texts.filter((_, at) => {
        const { heapBytes, chargedBytes } = phases[at]!;
        return heapBytes > chargedBytes + NOISE_BYTES || (at === 1 && chargedBytes < minChargedBytes);
      });
      if (excess.length === 0) break;
    }
    return excess;
  }

  async function checkLoads(
    name: string,
    openOf: (filling: Filling, callCount: number) => Open,
    hasEntries: boolean,
  ): Promise<void> {
    const excess: string[] = [];
    for (const [label, load] of Object.entries(LOADS)) {
      if (!hasEntries && load.entryCount > 1) continue;
      // Each entry of this request asks every partition, which takes long.
      const entryCount =
        name === 'FindJobs' && load.namesTopic ? Math.min(10, load.entryCount) : load.entryCount;
      const filling = {
        ...load,
        entryCount,
        topicId: load.namesTopic && !DESTRUCTIVE.test(name) ? topicId : undefined,
      };
      // A stream that has stayed open is charged more than a bare call.
      const minChargedBytes = name in OPENINGS && load.namesTopic ? load.callCount * 20 * 1024 : 0;
      excess.push(
        ...(await findExcess(`${name}, ${label}`, openOf(filling, load.callCount), minChargedBytes)),
      );
    }
    expect(excess).to.deep.equal([]);
  }

  const methodOf = (name: string): MethodSchema =>
    methodSchemas().find(({ path }) => path.endsWith(`/${name}`))!;
  const LARGE: Filling = { entryCount: 100, isNested: true, topicId: undefined };
  const SMALL: Filling = { ...LARGE, entryCount: 2 };

  it('are found to be too low if a charge is missing', async () => {
    const method = methodOf('ListOffsets');
    const open = overGrpc(method, 2, () => grpcRequest(method.request, { ...LARGE, entryCount: 16_000 }));
    await command('makeFree', 'ListOffsets');
    let running: Measurement | undefined;
    // A node that has just started may refuse the calls because it is busy.
    for (let attempt = 0; attempt < 10 && (running?.chargedBytes ?? 0) < 1_000_000; attempt++)
      [running] = await measure(open, true);
    await command('makeFree', '');
    expect(running!.chargedBytes).to.be.within(1_000_000, running!.heapBytes - NOISE_BYTES);
  });

  it('cover idle connections and calls', async () => {
    const watch = methodOf('Watch');
    expect([
      ...(await findExcess(
        'gRPC calls',
        overGrpc(watch, 900, () => ({})),
      )),
      ...(await findExcess(
        'gRPC connections',
        overGrpc(watch, 300, () => ({}), 300),
      )),
      ...(await findExcess('Kafka connections', overKafka(Buffer.alloc(1), 300))),
    ]).to.deep.equal([]);
  });

  for (const method of methodSchemas()) {
    it(`cover ${method.path}`, async () => {
      const name = method.path.slice(method.path.lastIndexOf('/') + 1);
      const requestOf = (filling: Filling, at = 0): object =>
        OPENINGS[name]?.(filling, at) ?? grpcRequest(method.request, filling);
      const hasEntries = JSON.stringify(requestOf(LARGE)) !== JSON.stringify(requestOf(SMALL));
      await checkLoads(
        name,
        (filling, count) => overGrpc(method, count, (at) => requestOf(filling, at)),
        hasEntries,
      );
    });
  }

  for (const { api } of handlers.values()) {
    it(`cover Kafka's ${api.name}`, async () => {
      const frameOf = (filling: Filling): Buffer =>
        encoded(api, api.versions[1], kafkaRequest(api.request.field, filling) as never);
      const hasEntries = frameOf(LARGE).length > frameOf(SMALL).length;
      await checkLoads(api.name, (filling, count) => overKafka(frameOf(filling), count), hasEntries);
    });
  }
});

function ignore(): void {
  // The node may end any call of this test.
}
