// The limit on the memory of clients holds only if every price is an upper bound. For every RPC and Kafka
// API, this test keeps many requests open, first in their handlers and then without reading the responses.
// The heap that is freed when they end must be at most the charge that is released. A rejected request
// would pass trivially, so the test also requires that the node accepts one of the loads.
//
// Measuring all of them takes over twenty minutes, so that needs PRICES=all in the environment, as the
// release checks set it. Otherwise only the requests that carry records and jobs are measured. PRICES=show is
// like `all`, and prints the heap and the charge of each load. It then collects all garbage before each
// measurement, and takes longer.

import { rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { expect } from 'chai';
import { methodSchemas, type MethodSchema } from '@tidemark/grpc';
import { kafkaApis } from '@tidemark/kafka';
import { temporaryFolder } from '../../../packages/server/broker/test/harness.ts';
import { handlers } from '../../../packages/server/kafka/src/requests/index.ts';
import { encoded } from '../../../packages/server/kafka/test/raw-client.ts';
import { grpcRequest, kafkaRequest, PARTITION_COUNT, QUEUE, TOPIC, type Filling } from './filled-requests.ts';
import { MeasuredProcess, type Measurement } from './measured-process.ts';
import {
  ACCEPTED,
  encodeEach,
  http1Request,
  ignore,
  openGrpcCalls,
  openHttp1Calls,
  openKafkaCalls,
  type OpenCalls,
} from './open-calls.ts';
import { methodOf, Scene } from './scene.ts';
import { VALID_GRPC_REQUESTS, type ValidRequest } from './valid-grpc-requests.ts';
import { VALID_KAFKA_REQUESTS } from './valid-kafka-requests.ts';

/** What the heap of an idle node changes between two measurements, for example by compiling code. */
const NOISE_BYTES = 400 * 1024;

const IS_SHOWN = process.env['PRICES'] === 'show';
const MEASURES_ALL = IS_SHOWN || process.env['PRICES'] === 'all';
const CARRIES_DATA =
  /^(Produce.*|(Share)?Fetch(Stream)?|(Read|Consume)Records|(Add|Process)Jobs|CommitTransaction)$/;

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

const VALID_CALL_COUNT = 20;
/** Only a listener that requires a login serves these. */
const LOGINS = /Authentication$|^Sasl/;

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

const RECORDS = `/v1/topics/${TOPIC}/records`;
const headerLines = (length: number, valueBytes: number): string =>
  Array.from({ length }, (_, at) => `h${at}:${'v'.repeat(valueBytes)}\r\n`).join('');
const MANY_RECORDS = JSON.stringify({
  topic: TOPIC,
  records: Array.from({ length: 900 }, () => ({ key: 'AAAA' })),
});

/** The number of HTTP/1.1 connections, what each sends, and whether that is a complete and valid request. */
const HTTP1_LOADS: Readonly<Record<string, readonly [count: number, text: string, isValid: boolean]>> = {
  writes: [300, http1Request(`${RECORDS}?key=a`, 'x'), true],
  'writes with many headers': [50, http1Request(RECORDS, 'x', headerLines(95, 160)), true],
  'writes with many parameters': [50, http1Request(`${RECORDS}?${'header=a:&'.repeat(1_500)}`, 'x'), true],
  'pipelined writes': [50, http1Request(RECORDS, 'x').repeat(15), true],
  'many incomplete headers': [300, `GET / HTTP/1.1\r\n${headerLines(1_500, 2)}`, false],
  'long incomplete headers': [300, `GET / HTTP/1.1\r\n${headerLines(126, 124)}`, false],
  'incomplete bodies': [300, http1Request(RECORDS, 'x', '', 1), false],
  "calls with Connect's JSON": [
    20,
    http1Request('/tidemark.v1.RecordService/ProduceRecords', MANY_RECORDS),
    true,
  ],
  'event streams of records': [200, http1Request(`${RECORDS}?follow=true&start=latest`), true],
  'event streams of jobs': [200, http1Request(`/v1/queues/${QUEUE}/events`), true],
};

interface Calls {
  /** Runs before each measurement, because a request may succeed only once. */
  readonly requests: () => Promise<readonly object[]> | readonly object[];
  readonly open: (requests: readonly object[]) => Promise<OpenCalls>;
  readonly mustBeAccepted?: boolean;
  readonly minChargedBytes?: number;
}

const times = <T>(length: number, create: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => create(at));

function halved(calls: Calls, callCount: number): Calls {
  const count = callCount >> 1;
  return {
    ...calls,
    requests: async () => (await calls.requests()).slice(0, count),
    minChargedBytes: ((calls.minChargedBytes ?? -Infinity) * count) / callCount,
  };
}

describe('the prices of calls @extended', () => {
  const folder = temporaryFolder();
  let node: MeasuredProcess;
  let scene: Scene;
  /** The heap beyond the charges when the previous load had ended. */
  let restingBytes = 0;

  before(async () => {
    node = await MeasuredProcess.start('SASL_PLAINTEXT', {
      'log.dirs': folder,
      'authorizer.class.name': 'StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
      'offsets.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
      'group.initial.rebalance.delay.ms': '0',
    });
    scene = new Scene(node.ports, folder);
    await scene.prepare();
  });

  after(async () => {
    await node.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  afterEach(() => scene.disconnect());

  const socketsTo = (listener: string, count: number): readonly Socket[] =>
    times(count, () => connect(node.ports[listener]!, '127.0.0.1').setNoDelay().on('error', ignore));

  const overGrpc =
    (method: MethodSchema, connectionCount = 1): Calls['open'] =>
    (requests) =>
      openGrpcCalls(
        socketsTo(LOGINS.test(method.path) ? 'CLIENT_SECURE' : 'CLIENT', connectionCount),
        method,
        requests,
      );

  /**
   * Returns the heap and the charge of the calls while their handlers run, and while their responses are
   * unread.
   */
  async function measure({ requests, open, mustBeAccepted }: Calls, isThorough: boolean) {
    const prepared = await requests();
    // This only decides how much garbage the node collects. The result is compared with this load's own end.
    const options =
      isThorough || IS_SHOWN ? { isThorough } : { maxUnchargedBytes: restingBytes + NOISE_BYTES / 2 };
    await node.command('closeGate');
    const calls = await open(prepared);
    const running = await node.command<Measurement>('measure', options);
    await node.command('openGate');
    const unread = await node.command<Measurement>('measure', options);
    const outcome = mustBeAccepted === true ? await calls.readOutcome() : ACCEPTED;
    calls.close();
    scene.disconnect();
    const rest = await node.command<Measurement>('measure', { isClosed: true, isThorough });
    restingBytes = rest.heapBytes - rest.chargedBytes;
    const phases = [running, unread].map(({ heapBytes, chargedBytes, stateBytes }) => ({
      heapBytes: heapBytes - rest.heapBytes,
      // A request that deletes something also frees the heap of stored state.
      chargedBytes: chargedBytes - rest.chargedBytes + Math.max(0, stateBytes - rest.stateBytes),
    }));
    return { phases, outcome, callCount: prepared.length };
  }

  /**
   * Returns the phases in which the heap exceeds the charge, and an unexpected rejection. Background work can
   * disturb one attempt, but not all. If the machine is too slow for the timeouts within a handler, fewer
   * calls are measured.
   */
  async function findFaults(label: string, calls: Calls): Promise<readonly string[]> {
    const { minChargedBytes = -Infinity } = calls;
    let faults: string[] = [];
    for (let attempt = 0; attempt < 3; attempt++) {
      const { phases, outcome, callCount } = await measure(calls, attempt > 0);
      const texts = phases.map(
        ({ heapBytes, chargedBytes }, at) =>
          `${label}, ${at === 0 ? 'running' : 'unread'}: ${heapBytes >> 10} KiB of heap, ${chargedBytes >> 10} KiB charged`,
      );
      if (IS_SHOWN) process.stdout.write(`${texts.join('\n')}\n`);
      faults = texts.filter((_, at) => {
        const { heapBytes, chargedBytes } = phases[at]!;
        return heapBytes > chargedBytes + NOISE_BYTES || (at === 1 && chargedBytes < minChargedBytes);
      });
      if (outcome.includes('REQUEST_TIMED_OUT') && callCount > 1)
        return findFaults(label, halved(calls, callCount));
      if (outcome !== ACCEPTED) faults.push(`${label} is rejected: ${outcome}`);
      if (faults.length === 0) break;
    }
    return faults;
  }

  const LARGE: Filling = { entryCount: 100, isNested: true, topicId: undefined };
  const SMALL: Filling = { ...LARGE, entryCount: 2 };

  /** Without a `valid` request, the node must accept the longest filled one that names the topic. */
  function itCovers(
    title: string,
    name: string,
    open: Calls['open'],
    filled: (filling: Filling, at: number) => object,
    valid: ValidRequest | undefined,
  ): void {
    if (!MEASURES_ALL && !CARRIES_DATA.test(name)) return;
    const hasEntries = JSON.stringify(filled(LARGE, 0)) !== JSON.stringify(filled(SMALL, 0));
    const loads = Object.entries(LOADS).filter(([, { entryCount }]) => hasEntries || entryCount === 1);
    const accepted = valid === undefined ? loads.find(([, { namesTopic }]) => namesTopic) : undefined;
    const callsOf = (load: Load): Calls => {
      // Each entry of this request asks every partition, which takes long.
      const entryCount =
        name === 'FindJobs' && load.namesTopic ? Math.min(10, load.entryCount) : load.entryCount;
      const topicId = load.namesTopic && !DESTRUCTIVE.test(name) ? scene.topicId : undefined;
      const filling = { ...load, entryCount, topicId };
      const first = filled(filling, 0);
      return {
        open,
        requests: () => times(load.callCount, (at) => (name in OPENINGS ? filled(filling, at) : first)),
        // A stream that has stayed open is charged more than a bare call.
        ...(name in OPENINGS && load.namesTopic && { minChargedBytes: load.callCount * 20 * 1024 }),
      };
    };
    const others = loads.filter((load) => load !== accepted);
    if (others.length > 0) {
      it(`cover filled requests to ${title}`, async () => {
        const faults: string[] = [];
        for (const [label, load] of others)
          faults.push(...(await findFaults(`${name}, ${label}`, callsOf(load))));
        expect(faults).to.deep.equal([]);
      });
    }
    if (typeof valid === 'string') return;
    it(`cover accepted requests to ${title}`, async () => {
      const calls =
        valid === undefined
          ? callsOf(accepted![1])
          : { open, requests: () => Promise.all(times(VALID_CALL_COUNT, async () => valid(scene))) };
      expect(await findFaults(name, { ...calls, mustBeAccepted: true })).to.deep.equal([]);
    });
  }

  it('are found to be too low if a charge is missing', async () => {
    const method = methodOf('ListOffsets');
    const requests = () => times(2, () => grpcRequest(method.request, { ...LARGE, entryCount: 16_000 }));
    await node.command('makeFree', 'ListOffsets');
    let running: Pick<Measurement, 'heapBytes' | 'chargedBytes'> | undefined;
    // A node that has just started may refuse the calls because it is busy.
    for (let attempt = 0; attempt < 10 && (running?.chargedBytes ?? 0) < 1_000_000; attempt++)
      [running] = (await measure({ open: overGrpc(method), requests }, true)).phases;
    await node.command('makeFree', '');
    expect(running!.chargedBytes).to.be.within(1_000_000, running!.heapBytes - NOISE_BYTES);
  });

  it('are not confirmed by requests that the node rejects', async () => {
    const calls = {
      open: overGrpc(methodOf('Heartbeat')),
      requests: () => [{ groupId: 'missing', memberId: 'any' }],
      mustBeAccepted: true,
    };
    expect((await findFaults('Heartbeat', calls)).join()).to.match(/is rejected.*UNKNOWN_MEMBER_ID/);
  });

  it('cover idle connections and calls', async () => {
    const watch = methodOf('Watch');
    const overKafka = () =>
      openKafkaCalls(
        socketsTo('KAFKA', 300),
        kafkaApis.apiVersions as never,
        times(300, () => Buffer.alloc(1)),
      );
    expect([
      ...(await findFaults('gRPC calls', { open: overGrpc(watch), requests: () => times(900, () => ({})) })),
      ...(await findFaults('gRPC connections', {
        open: overGrpc(watch, 300),
        requests: () => times(300, () => ({})),
      })),
      ...(await findFaults('Kafka connections', { open: overKafka, requests: () => [] })),
    ]).to.deep.equal([]);
  });

  const overHttp1 = (count: number, text: string, mustBeAccepted: boolean): Calls => ({
    open: () =>
      openHttp1Calls(
        socketsTo('CLIENT', count),
        times(count, () => text),
      ),
    requests: () => [],
    mustBeAccepted,
  });

  for (const [label, load] of Object.entries(HTTP1_LOADS)) {
    it(`cover ${label} over HTTP/1.1`, async () => {
      expect(await findFaults(label, overHttp1(...load))).to.deep.equal([]);
    });
  }

  it('cover unread events over HTTP/1.1', async () => {
    const { name: topic } = await scene.topic();
    // The buffers of the kernel hold a few megabytes for each connection.
    const records = times(900, () => ({ value: Buffer.alloc(1_000, '"') }));
    for (let at = 0; at < 8; at++) await scene.call('ProduceRecords', { topic, records });
    const calls = overHttp1(10, http1Request(`/v1/topics/${topic}/records`), true);
    expect(await findFaults('unread events', { ...calls, minChargedBytes: 10 * 20 * 1024 })).to.deep.equal(
      [],
    );
  });

  for (const method of methodSchemas()) {
    const name = method.path.slice(method.path.lastIndexOf('/') + 1);
    const filled = OPENINGS[name] ?? ((filling) => grpcRequest(method.request, filling));
    itCovers(method.path, name, overGrpc(method), filled, VALID_GRPC_REQUESTS[name]);
  }

  for (const { api } of handlers.values()) {
    const open: Calls['open'] = (requests) =>
      openKafkaCalls(
        socketsTo(LOGINS.test(api.name) ? 'KAFKA_SECURE' : 'KAFKA', requests.length),
        api,
        encodeEach(requests, (request) => encoded(api, api.versions[1], request as never)),
      );
    const filled = (filling: Filling): object => kafkaRequest(api.request.field, filling) as object;
    itCovers(`Kafka's ${api.name}`, api.name, open, filled, VALID_KAFKA_REQUESTS[api.name]);
  }
});
