#!/usr/bin/env node
// `make bench-requests`: how long requests take from `Requester.request` to the reply, and how much processor time each process needs. Progress
// goes to stderr, the result to stdout.
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { Admin, Requester } from '@tidemark/client';
import { positive, runCommand } from '../command.ts';
import { processUsage } from '../process-usage.ts';
import { alignedTable, count, fixed } from '../report.ts';
import { median } from '../rounds.ts';
import { ScalingBroker } from '../scaling/broker.ts';
import { requestLoad, type RequestFigures } from './load.ts';
import { TOPIC, type WorkerKind } from './topic.ts';

const USAGE = `usage: node tools/bench/dist/requests/main.js [options]

Measures requests to workers of a consumer group and of a share group, with one broker.

  --kinds group,queue     kinds of workers
  --rates 100,1000,5000   requests per second
  --workers 10            number of workers, which share a process
  --partitions 10         partitions of the topic
  --seconds 10            duration of each measurement, after a warm-up of the same length
  --rounds 3              measure everything this many times; the table has the medians
`;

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

interface Options {
  readonly kinds: readonly WorkerKind[];
  readonly rates: readonly number[];
  readonly workers: number;
  readonly partitions: number;
  readonly seconds: number;
  readonly rounds: number;
}

interface Measurement extends RequestFigures {
  readonly kind: WorkerKind;
  readonly rate: number;
  /** Processor time of the requester, the workers and the broker for each reply, in µs. */
  readonly cpuUs: readonly number[];
}

function parse(): Options {
  const { values } = parseArgs({
    options: {
      kinds: { type: 'string', default: 'group,queue' },
      rates: { type: 'string', default: '100,1000,5000' },
      workers: { type: 'string', default: '10' },
      partitions: { type: 'string', default: '10' },
      seconds: { type: 'string', default: '10' },
      rounds: { type: 'string', default: '3' },
    },
  });
  const kinds = values.kinds.split(',');
  const unknown = kinds.find((kind) => kind !== 'group' && kind !== 'queue');
  if (unknown !== undefined) throw new Error(`--kinds: "${unknown}" is neither group nor queue`);
  const number = (name: 'workers' | 'partitions' | 'seconds' | 'rounds'): number =>
    positive(name, values[name]);
  return {
    kinds: kinds as WorkerKind[],
    rates: values.rates.split(',').map((rate) => positive('rates', rate)),
    workers: number('workers'),
    partitions: number('partitions'),
    seconds: number('seconds'),
    rounds: number('rounds'),
  };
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
      process.stderr.write(`${kind}: ${rate} requests per second\n`);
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

async function main(options: Options): Promise<void> {
  const results: Measurement[] = [];
  const broker = await ScalingBroker.start();
  try {
    const admin = new Admin({ brokers: [broker.address] });
    await admin.createTopic({ name: TOPIC, partitions: options.partitions });
    await admin.close();
    for (let round = 0; round < options.rounds; round++) {
      for (const kind of options.kinds) results.push(...(await measure(broker, kind, options)));
    }
  } finally {
    await broker.remove();
  }
  process.stdout.write(render(results, options));
}

await runCommand(USAGE, parse, main);
