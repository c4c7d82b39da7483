// Opens thousands of idle gRPC streams on one of three nodes with the settings of the compose file. Prints
// what each kind costs and what it is charged. The node must hold them all, and still store and deliver
// records.
import { setTimeout as pause } from 'node:timers/promises';
import { Admin } from '@tidemark/client/admin';
import { Channel, queueService, recordService, type CallDefinition } from '@tidemark/grpc';
import {
  defineScenario,
  option,
  print,
  processUsage,
  type OptionValues,
  type Verdict,
} from '@tidemark/harness';
import { eventually, until } from '../../../test/eventually.ts';
import { Cluster } from '../../../test/integration/cluster.ts';
import { COMPOSE_MEMORY_MB, COMPOSE_NODE } from '../compose-node.ts';

const IDS = [1, 2, 3];
const MIB = 1024 * 1024;
const SETTLE_MS = 6_000;
const TIMEOUT_MS = 60_000;
const RETRY_MS = 1_000;
const WARM_UP = { identities: 20, topics: 1 };
const COLLECT_GARBAGE = new URL('collect-garbage.js', import.meta.url).href;

const OPTIONS = {
  identities: option.positive('number of identities, each with a connection and ten streams').default(200),
  topics: option.positive('number of topics and of queues, each with three partitions').default(20),
  together: option.positive('number of streams that are opened at the same time').default(500),
  seconds: option.decimal('how long to measure the idle CPU time after each kind').default(20),
};

export const scenario = defineScenario({
  summary: 'Hold 2,000 idle gRPC streams on a node with the memory of the compose file',
  options: OPTIONS,
  run,
});

class Streams {
  readonly #errors: string[] = [];
  refusals = 0;
  /** The number of responses of each `kind`. */
  readonly received = new Map<string | undefined, number>();

  throwIfFailed(): void {
    if (this.#errors.length > 0)
      throw new Error(`${this.#errors.length} streams have failed, the first with: ${this.#errors[0]!}`);
  }

  /** Resolves at the first response. Tries again while the node is too busy to start the call. */
  open<Request>(
    channel: Channel,
    method: CallDefinition<Request, { readonly kind?: string }> & { readonly requestStream: boolean },
    first: NoInfer<Request>,
    deadlineMs = performance.now() + TIMEOUT_MS,
  ): Promise<void> {
    return new Promise((resolve) => {
      const stream = channel.stream(method);
      stream.on('data', ({ kind }: { kind?: string }) => {
        this.received.set(kind, (this.received.get(kind) ?? 0) + 1);
        resolve();
      });
      stream.on('error', ({ message }) => {
        // A lack of memory has the same status, but must fail the run.
        if (message.includes('has not started the call') && performance.now() < deadlineMs) {
          this.refusals++;
          resolve(pause(RETRY_MS).then(() => this.open(channel, method, first, deadlineMs)));
        } else resolve(void this.#errors.push(message));
      });
      stream.write(first);
      if (!method.requestStream) stream.end();
    });
  }
}

type Options = OptionValues<typeof OPTIONS>;

async function run(options: Options): Promise<Verdict> {
  const cluster = await Cluster.start({
    ...COMPOSE_NODE,
    hasHttp: true,
    nodes: IDS.map((id) => ({ id })),
    nodeOptions: [
      ...COMPOSE_NODE.nodeOptions,
      '--disable-warning=ExperimentalWarning',
      `--import=${COLLECT_GARBAGE}`,
    ],
  });
  // The first streams make a node load and compile code and create its internal topics. That takes about
  // 15 MiB once, which no stream is charged for, so it must precede the first measurement.
  const warmUp = await prepareLoad(cluster, 'warm', { ...options, ...WARM_UP });
  await warmUp.open();
  await warmUp.deliver();
  warmUp.close();

  const measure = (name: string) => report(cluster, name, options.seconds);
  const load = await prepareLoad(cluster, 'idle', options);
  print(row('ADDED', 'CHARGED MiB', 'HEAP MiB', 'BUFFERS MiB', 'RSS MiB', 'CPU ms/s'));
  const before = await measure('nothing');
  await load.open(measure);
  const startedMs = performance.now();
  await load.deliver();
  print(
    `A record for each topic and queue was delivered in ${Math.round(performance.now() - startedMs)} ms.`,
  );
  // The heap stays about 10 MiB higher for some seconds after the deliveries.
  await pause(2 * SETTLE_MS);
  const { heapMb, chargedMb, rssMb } = await measure('records');
  load.close();
  await measure('all closed');
  await cluster.dispose();
  const grownMb = heapMb - before.heapMb;
  return {
    passed: rssMb < COMPOSE_MEMORY_MB && grownMb <= chargedMb,
    detail: `the heap grew by ${grownMb.toFixed(1)} MiB for ${chargedMb.toFixed(1)} MiB of charges, and RSS was ${rssMb.toFixed(0)} of ${COMPOSE_MEMORY_MB} MiB`,
  };
}

/** Creates topics and queues whose names begin with `prefix`. Each step throws if a stream has failed. */
async function prepareLoad(cluster: Cluster, prefix: string, { identities, topics, together }: Options) {
  const topic = (at: number): string => `${prefix}-topic-${at % topics}`;
  const queue = (at: number): string => `${prefix}-queue-${at % topics}`;
  const admin = new Admin({ brokers: cluster.addresses() });
  for (let at = 0; at < topics; at++) {
    await admin.topics.create({ name: topic(at), partitions: 3 });
    await admin.queues.declare(queue(at), { partitions: 3 });
  }
  await admin.close();
  const connect = (clientId: string) => new Channel(cluster.node(1).address, { clientId });
  const channels = Array.from({ length: identities }, (_, at) => connect(`${prefix}-service-${at}`));
  const streams = new Streams();
  const { ConsumeRecords, ProduceRecordStream, ProduceRecords, ReadRecords } = recordService;
  const { AddJobs, ProcessJobs, WatchJobs } = queueService;
  // Each consumer has a group of its own, so that it reads from all three brokers.
  const kinds: [name: string, perIdentity: number, open: (channel: Channel, at: number) => Promise<void>][] =
    [
      [
        'producers',
        5,
        (channel, at) => streams.open(channel, ProduceRecordStream, { start: { topics: [topic(at)] } }),
      ],
      [
        'readers',
        2,
        (channel, at) =>
          streams.open(channel, ReadRecords, { topic: topic(at), start: { earliest: {} }, follow: true }),
      ],
      [
        'consumers',
        1,
        (channel, at) =>
          streams.open(channel, ConsumeRecords, {
            join: { group: `${prefix}-group-${at}`, topics: [topic(at)], start: { earliest: {} } },
          }),
      ],
      ['watchers', 1, (channel, at) => streams.open(channel, WatchJobs, { queue: queue(at) })],
      [
        'workers',
        1,
        (channel, at) => streams.open(channel, ProcessJobs, { start: { queue: queue(at), slots: 1 } }),
      ],
    ];

  return {
    async open(afterKind?: (name: string) => Promise<unknown>): Promise<void> {
      for (const [name, perIdentity, open] of kinds) {
        const count = perIdentity * identities;
        const startedMs = performance.now();
        let next = 0;
        const openNext = async (): Promise<void> => {
          while (next < count) await open(channels[next % identities]!, next++);
        };
        await Promise.all(Array.from({ length: together }, openNext));
        const tookMs = Math.round(performance.now() - startedMs);
        print(`Opening ${count} ${name} took ${tookMs} ms. Calls refused so far: ${streams.refusals}.`);
        await afterKind?.(`${count} ${name}`);
        streams.throwIfFailed();
      }
    },
    async deliver(): Promise<void> {
      const writer = connect('writer');
      const [value, options] = [Buffer.alloc(1_000), { timeoutMs: TIMEOUT_MS }];
      for (let at = 0; at < topics; at++) {
        await writer.unary(ProduceRecords, { topic: topic(at), records: [{ value }] }, options);
        await writer.unary(AddJobs, { queue: queue(at), jobs: [{ data: value }] }, options);
      }
      writer.close();
      await until(() => {
        streams.throwIfFailed();
        return streams.received.get('records') === 3 * identities && streams.received.get('job') === topics;
      }, TIMEOUT_MS);
    },
    close(): void {
      streams.throwIfFailed();
      for (const channel of channels) channel.close();
    },
  };
}

/** Prints the figures of all nodes, and returns those of the first. */
async function report(cluster: Cluster, name: string, seconds: number) {
  await pause(SETTLE_MS);
  const nodes = await Promise.all(
    IDS.map(async (id) => {
      const { pid, listeners } = cluster.node(id).server;
      const started = processUsage(pid);
      await pause(seconds * 1_000);
      const { cpuSeconds, rssBytes } = processUsage(pid);
      const page = await eventually(
        'the metrics',
        async () => (await fetch(`http://${listeners.HTTP!}/metrics`)).text(),
        TIMEOUT_MS,
      );
      const readMb = (metric: string): number => Number.parseFloat(page.split(`\n${metric} `)[1]!) / MIB;
      return {
        chargedMb: readMb('tidemark_client_memory_bytes{share="clients",kind="heap"}'),
        heapMb: readMb('nodejs_heap_size_used_bytes'),
        buffersMb: readMb('nodejs_external_memory_bytes'),
        rssMb: rssBytes / MIB,
        cpuMs: ((cpuSeconds - started.cpuSeconds) * 1_000) / seconds,
      };
    }),
  );
  const columns = ['chargedMb', 'heapMb', 'buffersMb', 'rssMb', 'cpuMs'] as const;
  print(row(name, ...columns.map((column) => nodes.map((node) => node[column].toFixed(0)).join(' / '))));
  return nodes[0]!;
}

const row = (name: string, ...cells: readonly string[]): string =>
  name.padEnd(16) + cells.map((cell) => cell.padStart(18)).join('');
