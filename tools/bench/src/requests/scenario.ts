// Measures the time from `Requester.request` to the reply, and the processor time of each process, with one broker.
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Requester } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { defineScenario, option, processUsage, progress, type OptionValues } from '@tidemark/harness';
import { alignedTable, count, fixed } from '../report.ts';
import { median } from '../rounds.ts';
import { ScalingBroker } from '../scaling/broker.ts';
import { requestLoad, type RequestFigures } from './load.ts';
import { TOPIC, type WorkerKind } from './topic.ts';

const OPTIONS = {
  kinds: option.choice(['group', 'queue'], 'kinds of workers').list().default(['group', 'queue']),
  rates: option.positive('requests per second').list().default([100, 1_000, 5_000]),
  workers: option.positive('number of workers, which share a process').default(10),
  partitions: option.positive('partitions of the topic').default(10),
  seconds: option.positive('duration of each measurement, and of its warm-up').default(10),
  rounds: option.positive('measure everything this many times, and show the medians').default(3),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Requests and replies, with workers of a consumer group and of a share group',
  options: OPTIONS,
  run,
});

const WORKERS = fileURLToPath(new URL('worker.js', import.meta.url));
const HEADERS = [
  'WORKERS',
  'RATE',
  'REPLIES/S',
  'P50-MS',
  'P99-MS',
  'FAILED',
  'CPU-US/REQUEST: REQUESTER',
  'WORKERS',
  'BROKER',
];

interface Measurement extends RequestFigures {
  readonly kind: WorkerKind;
  readonly rate: number;
  /** Processor time of the requester, the workers and the broker for each reply, in µs. */
  readonly cpuUs: readonly number[];
}

async function measure(
  broker: ScalingBroker,
  kind: WorkerKind,
  options: Options,
): Promise<readonly Measurement[]> {
  const { rates, workers, seconds } = options;
  const child = fork(WORKERS, [broker.address, kind, String(workers)]);
  const requester = new Requester({ brokers: [broker.address] });
  const results: Measurement[] = [];
  try {
    await untilServed(requester, child);
    for (const rate of rates) {
      progress(`${kind}: ${rate} requests per second`);
      await requestLoad(requester, { rate, seconds });
      const pids = [process.pid, child.pid!, broker.pid];
      const before = pids.map((pid) => processUsage(pid).cpuSeconds);
      const figures = await requestLoad(requester, { rate, seconds });
      const cpuUs = pids.map(
        (pid, at) =>
          ((processUsage(pid).cpuSeconds - before[at]!) * 1e6) / Math.max(1, figures.latency.count),
      );
      results.push({ kind, rate, cpuUs, ...figures });
    }
  } finally {
    await requester.close();
    const ended = once(child, 'exit');
    if (child.connected) {
      child.disconnect();
      await ended;
    }
  }
  return results;
}

/** Waits until all workers are members of their group, so that no rebalance disturbs the measurement. */
async function untilServed(requester: Requester, child: ChildProcess): Promise<void> {
  let served = 0;
  while (served < 100) {
    if (child.exitCode !== null) throw new Error('the workers have failed');
    const reply = requester.request({ topic: TOPIC, value: null }, { timeoutMs: 1_000 });
    served = await reply.then(
      () => served + 1,
      () => 0,
    );
  }
}

function render(results: readonly Measurement[], { kinds, rates }: Options): string {
  const rows = kinds.flatMap((kind) =>
    rates.map((rate) => {
      const rounds = results.filter((each) => each.kind === kind && each.rate === rate);
      const middle = (value: (each: Measurement) => number): number => median(rounds.map(value));
      return [
        ...[kind, count(rate), count(middle((each) => each.repliesPerSecond))],
        ...[
          fixed(
            middle(({ latency }) => latency.p50Ms),
            1,
          ),
          fixed(
            middle(({ latency }) => latency.p99Ms),
            1,
          ),
        ],
        count(middle(({ failed }) => failed)),
        ...[0, 1, 2].map((at) => count(middle(({ cpuUs }) => cpuUs[at]!))),
      ];
    }),
  );
  return alignedTable([HEADERS, ...rows]);
}

async function run(options: Options): Promise<void> {
  const results: Measurement[] = [];
  const broker = await ScalingBroker.start();
  try {
    const admin = new Admin({ brokers: [broker.address] });
    await admin.topics.create({ name: TOPIC, partitions: options.partitions });
    await admin.close();
    for (let round = 0; round < options.rounds; round++) {
      for (const kind of options.kinds) results.push(...(await measure(broker, kind, options)));
    }
  } finally {
    await broker.remove();
  }
  process.stdout.write(render(results, options));
}
