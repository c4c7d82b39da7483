#!/usr/bin/env node
// `make bench-single`: the time from `send` to the acknowledgement if a producer sends one record at a time. Progress goes to stderr, the result
// to stdout.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import * as client from '@tidemark/client';
import { positive, runCommand } from '../command.ts';
import { alignedTable, fixed } from '../report.ts';
import { measureInTurn, median, range } from '../rounds.ts';
import { startTidemark } from '../tidemark-system.ts';

const USAGE = `usage: node tools/bench/dist/single/main.js [options]

Measures the median latency of one record at a time, with three brokers, acks=all, linger.ms=0 and flush.policy=os.

  --records 3000   records of 100 bytes in each measurement, after as many to warm up
  --rounds 5       measure each build this many times in turn
  --before DIR     also measure the build of Tidemark in this checkout, with its own client
`;

const REPLICAS = [3, 1];
const VALUE = new Uint8Array(100);
const MAX_SECONDS = 120;

interface Options {
  readonly records: number;
  readonly rounds: number;
  readonly before: string | undefined;
}

interface Result {
  readonly system: string;
  readonly replicas: number;
  readonly p50Ms: number;
}

function parse(): Options {
  const { values } = parseArgs({
    options: {
      records: { type: 'string', default: '3000' },
      rounds: { type: 'string', default: '5' },
      before: { type: 'string' },
    },
  });
  const { records, rounds, before } = values;
  return { records: positive('records', records), rounds: positive('rounds', rounds), before };
}

async function clientOf(checkout: string | undefined): Promise<typeof client> {
  if (checkout === undefined) return client;
  return (await import(pathToFileURL(join(checkout, 'packages/client/dist/index.js')).href)) as typeof client;
}

async function medianMs(producer: client.Producer, topic: string, records: number): Promise<number> {
  const timesMs = [];
  for (let sent = 0; sent < 2 * records; sent++) {
    const startMs = performance.now();
    await producer.send({ topic, value: VALUE });
    timesMs.push(performance.now() - startMs);
  }
  return median(timesMs.slice(records));
}

async function measure(before: string | undefined, records: number): Promise<readonly Result[]> {
  const { Producer } = await clientOf(before);
  const system = await startTidemark({ brokers: 3, maxSeconds: MAX_SECONDS, before });
  const producer = new Producer({ brokers: system.servers!.split(','), config: { 'linger.ms': 0 } });
  try {
    const results = [];
    for (const replicas of REPLICAS) {
      const topic = `single-${replicas}`;
      const load = { acks: 'all', sizeBytes: VALUE.length, records, rate: undefined } as const;
      await system.createTopic(topic, { ...load, partitions: 1, flush: 'os', replicas });
      results.push({ system: system.name, replicas, p50Ms: await medianMs(producer, topic, records) });
    }
    return results;
  } finally {
    await producer.close();
    await system.stop();
  }
}

async function main({ records, rounds, before }: Options): Promise<void> {
  const systems = before === undefined ? ['tidemark'] : ['tidemark', 'before'];
  const results = await measureInTurn(rounds, systems, (name) =>
    measure(name === 'before' ? before : undefined, records),
  );
  const rows = REPLICAS.flatMap((replicas) =>
    systems.map((system) => {
      const timesMs = results
        .filter((result) => result.system === system && result.replicas === replicas)
        .map(({ p50Ms }) => p50Ms);
      return [String(replicas), system, range(timesMs, (ms) => fixed(ms, 2))];
    }),
  );
  process.stdout.write(alignedTable([['REPLICAS', 'SYSTEM', 'P50-MS'], ...rows]));
}

await runCommand(USAGE, parse, main);
