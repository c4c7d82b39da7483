import { Client, credentials, status, type ServiceDefinition, type ServiceError } from '@grpc/grpc-js';
import { expect } from 'chai';
import {
  adminService,
  authService,
  clusterService,
  groupService,
  healthService,
  logService,
  quorumService,
  recordService,
  reflectionService,
  securityService,
} from '@tidemark/grpc';
import { eventually } from '../../../../test/eventually.ts';
import { batchOf, TestBroker } from './harness.ts';
import { RandomRequest, requestTypeOf } from './random-request.ts';

// Sends random requests to every listener. FUZZ_SEED and FUZZ_ROUNDS select other requests and more rounds.

const SEED = Number(process.env['FUZZ_SEED'] ?? 1);
const ROUNDS = Number(process.env['FUZZ_ROUNDS'] ?? 30);
/** When the test stops waiting for an RPC in `PATIENT`. */
const PATIENCE_MS = 100;
const DEADLINE_MS = 120_000;
/** Limit for the CPU time of a request. Includes the client, which runs in the same process. */
const MAX_CPU_MS = 2_000;
const MAX_GROWTH = 250 * 1024 * 1024;

/**
 * RPCs that may wait until their deadline: for group members, for an internal topic, or for a
 * voter to catch up.
 */
const PATIENT = ['JoinGroup', 'SyncGroup', 'AlterShareGroupOffsets', 'AddVoter'];
/** Statuses that a client may receive. An internal error or a lack of memory is a failure of the test. */
const RESPONSES: readonly (status | undefined)[] = [
  status.OK,
  status.INVALID_ARGUMENT,
  status.NOT_FOUND,
  status.FAILED_PRECONDITION,
];

interface Method {
  readonly name: string;
  readonly path: string;
  readonly requestType: string;
  readonly takesMany: boolean;
  readonly port: number;
}

function methodsOf(service: object, port: number, isStream: boolean): Method[] {
  return Object.entries(service as ServiceDefinition)
    .filter(([, { requestStream, responseStream }]) => (requestStream || responseStream) === isStream)
    .map(([name, method]) => {
      const { path, requestStream } = method;
      return { name, path, requestType: requestTypeOf(path), takesMany: requestStream, port };
    });
}

const asIs = (bytes: Buffer): Buffer => bytes;

describe('a broker that receives random requests @extended', () => {
  let broker: TestBroker;
  let requests: RandomRequest;
  let saslPort: number;
  const clients = new Map<number, Client>();

  const clientTo = (port: number): Client => {
    const known = clients.get(port);
    if (known !== undefined) return known;
    const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
    clients.set(port, client);
    return client;
  };

  beforeEach(async () => {
    broker = await TestBroker.start({
      listeners: 'CLIENT://127.0.0.1:0,CLIENT_SASL://127.0.0.1:0,PEER://127.0.0.1:0,HTTP://127.0.0.1:0',
      'listener.security.protocol.map': 'CLIENT_SASL:SASL_PLAINTEXT',
      'offsets.topic.num.partitions': '2',
      'share.coordinator.state.topic.num.partitions': '2',
    });
    saslPort = broker.broker.ports.get('CLIENT_SASL')!;
    const { topicId } = await broker.createTopic('t', 3);
    await broker.produce({ topic: 't', batches: batchOf(['a', 'b']) });
    requests = new RandomRequest(SEED, {
      fields: { ...NAMES, topic_id: ['', '', '', topicId, 'AAAAAAAAAAAAAAAAAAAAAA'] },
      bytes: [
        batchOf(['x']),
        Buffer.concat([batchOf(['1']), batchOf(['2', '3'])]),
        Buffer.alloc(0),
        Buffer.alloc(32, 7),
      ],
    });
  });

  afterEach(async () => {
    for (const client of clients.values()) client.close();
    clients.clear();
    await broker.stop();
  });

  const unary = ({ name, path, port }: Method, bytes: Buffer): Promise<status | undefined> =>
    new Promise((resolve) => {
      const options = { deadline: Date.now() + (PATIENT.includes(name) ? PATIENCE_MS : DEADLINE_MS) };
      clientTo(port).makeUnaryRequest(path, asIs, asIs, bytes, options, (error) =>
        resolve(error === null ? status.OK : error.code),
      );
    });

  /** Resolves with undefined if the stream stays open. */
  const stream = ({ path, port }: Method, messages: readonly Buffer[]): Promise<status | undefined> =>
    new Promise((resolve) => {
      const call = clientTo(port).makeBidiStreamRequest(path, asIs, asIs);
      const open = setTimeout(() => {
        resolve(undefined);
        call.cancel();
      }, 20);
      const ended = (code: status): void => {
        clearTimeout(open);
        resolve(code);
      };
      call.on('error', (error: ServiceError) => ended(error.code));
      call.on('end', () => ended(status.OK));
      call.resume();
      for (const message of messages) call.write(message);
    });

  /**
   * Checks that the broker still serves requests, has not hit a bug, and has released the memory of all
   * requests.
   */
  const isWell = async (what: string): Promise<void> => {
    await broker.createTopic('fine');
    const produced = await broker.produce({ topic: 'fine', batches: batchOf(['fine']) });
    expect(produced.error, what).to.equal(null);
    expect(await Promise.race([broker.broker.failed, Promise.resolve('no bug')]), what).to.equal('no bug');
    await eventually(`no bytes in flight (${what})`, async () => {
      const page = await fetch(`http://127.0.0.1:${broker.broker.ports.get('HTTP')}/metrics`);
      return !/^tidemark_client_memory_bytes\{share="(append|fetch|read|write)",kind="\w+"\} [1-9]/m.test(
        await page.text(),
      );
    });
  };

  it('responds to every unary request in time, without a bug or a memory leak', async () => {
    const methods = [
      logService,
      clusterService,
      adminService,
      groupService,
      quorumService,
      securityService,
      healthService,
    ].flatMap((service) => methodsOf(service, broker.port, false));
    methods.push(...methodsOf(authService, saslPort, false));
    expect(methods.length).to.be.above(40);
    const rssBefore = process.memoryUsage().rss;
    for (let round = 0; round < ROUNDS; round++) {
      // A random request may have deleted the topic.
      await broker.createTopic('t', 3);
      for (const method of methods) {
        const bytes = round % 16 === 0 ? requests.noise() : requests.of(method.requestType);
        const reported = `${method.name} ${bytes.toString('hex')} (seed ${SEED}, round ${round})`;
        const before = process.cpuUsage();
        const code = await unary(method, bytes);
        const { user } = process.cpuUsage(before);
        const responses = [
          ...RESPONSES,
          ...(PATIENT.includes(method.name) ? [status.DEADLINE_EXCEEDED] : []),
          ...(method.name === 'ForwardFetch' ? [status.PERMISSION_DENIED] : []),
        ];
        expect(responses, `${reported}: ${status[code ?? status.OK]}`).to.include(code);
        expect(user / 1_000, reported).to.be.below(MAX_CPU_MS);
      }
    }
    await isWell(`seed ${SEED}`);
    expect(process.memoryUsage().rss - rssBefore).to.be.below(MAX_GROWTH);
  });

  it('still works after random messages on streams', async () => {
    const methods = [logService, recordService, clusterService, healthService, reflectionService].flatMap(
      (service) => methodsOf(service, broker.port, true),
    );
    expect(methods.map(({ name }) => name)).to.include.members([
      'ProduceStream',
      'ConsumeRecords',
      'FetchStream',
      'WatchMetadata',
    ]);
    for (let round = 0; round < ROUNDS; round++) {
      for (const method of methods) {
        const messages = (method.takesMany ? [1, 2, 3] : [1]).map(() =>
          round % 16 === 0 ? requests.noise() : requests.of(method.requestType),
        );
        const code = await stream(method, messages);
        const reported = `${method.name} ${messages.map((each) => each.toString('hex')).join(' ')}`;
        // Only brokers may call ForwardProduce.
        const responses = method.name === 'ForwardProduce' ? [status.PERMISSION_DENIED] : RESPONSES;
        expect([...responses, undefined], `${reported}: ${status[code ?? status.OK]}`).to.include(code);
      }
    }
    await isWell(`seed ${SEED}`);
  });
});

const TOPICS = ['t', 't', 't', 'u', 'new'];
const GROUPS = ['g1', 'g1', 'g2', 'g3'];
const CONFIGS = [
  'retention.ms',
  'cleanup.policy',
  'segment.bytes',
  'max.message.bytes',
  'min.insync.replicas',
];

/**
 * Names of existing and possible resources, by field. Without them, most requests would fail the first check.
 */
const NAMES: Readonly<Record<string, readonly (string | number)[]>> = {
  topic: TOPICS,
  topics: TOPICS,
  name: [...TOPICS, ...CONFIGS, 'range', '1', 'log.retention.ms'],
  partition: [0, 0, 1, 2],
  partition_count: [0, 1, 2, 3, -1],
  total_count: [1, 2, 3, 4, 5, 6],
  replication_factor: [0, 1, -1],
  broker_ids: [1],
  broker_id: [1, 2],
  node_id: [1, 2],
  group: GROUPS,
  group_id: GROUPS,
  group_ids: GROUPS,
  member_id: ['', '', 'm', 'g1'],
  group_instance_id: ['', 'i1', 'i2'],
  protocol_type: ['consumer'],
  protocol_name: ['range', 'new', 't'],
  client_id: ['c', 'c', ''],
  generation_id: [-1, 0, 1, 2],
  session_timeout_ms: [6_000, 10_000, 0, -1],
  rebalance_timeout_ms: [0, 100],
  timeout_ms: [0, 50, 100],
  max_wait_ms: [0, 10, 100],
  min_bytes: [0, 1],
  max_bytes: [0, 1_000, 1_000_000],
  partition_max_bytes: [0, 1_000],
  current_leader_epoch: [0, -1, 1],
  leader_epoch: [0, 1, -1],
  fetch_offset: [0, 1, 2, 3],
  offset: [0, 1, 2],
  before_offset: [0, -1, 1],
  timestamp_ms: [0, -1, -2, 1_000_000_000_000],
  credit_bytes: [0, 1_000, 1_000_000],
  key: CONFIGS,
  value: ['1000', 'compact', 'delete', '1', '-1', 'compact,delete', '0', '1048576', '2147483647', 'true'],
  keys: CONFIGS,
  states: ['Stable', 'Empty'],
  mechanism: ['SCRAM-SHA-256', 'SCRAM-SHA-512'],
  user: ['alice', 'bob'],
  users: ['alice'],
  iterations: [4096, 8192],
  resource_type: ['topic', 'group', 'cluster'],
  resource_name: ['t', '*', 'kafka-cluster'],
  pattern_type: ['literal', 'prefixed'],
  principal: ['User:alice', 'User:*'],
  host: ['*', '127.0.0.1'],
  operation: ['read', 'write', 'all'],
  permission: ['allow', 'deny'],
  directory_id: ['', 'AAAAAAAAAAAAAAAAAAAAAA'],
  port: [1, 2, 9_000],
  service: ['', 'tidemark.internal.v1.LogService'],
};
