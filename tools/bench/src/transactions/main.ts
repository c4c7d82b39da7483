#!/usr/bin/env node
// `make bench-transactions`: compares transactions in Tidemark and Kafka, with three brokers each and Kafka's Java client. Progress goes to
// stderr, the result to stdout.
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import type { Cell } from '../cell.ts';
import { choices, runCommand } from '../command.ts';
import { missingKafkaProgram, runKafkaTool } from '../kafka-jars.ts';
import { startKafka } from '../kafka-system.ts';
import { measureInTurn } from '../rounds.ts';
import type { MeasuredSystem } from '../system.ts';
import { startTidemark } from '../tidemark-system.ts';
import { parseLoad, renderTransactions, type Measurement } from './figures.ts';

const USAGE = `usage: node tools/bench/dist/transactions/main.js [options]

Compares transactions of 1, 10 and 1,000 records, and as many records without a transaction, in Tidemark and Kafka.

  --systems tidemark,tidemark-os,kafka,kafka-ack
                         -os: page cache only; -ack: fsync before an acknowledgement. Default: all but the last
  --sizes 1,10,1000      records per transaction
  --seconds 8            duration of each measurement; the first 30% do not count
  --rounds 5             measure each system this many times in turn
`;

const BROKERS = 3;
const MAX_SECONDS = 300;
const RECORD_BYTES = 100;
const LOAD = fileURLToPath(new URL('../../load/TransactionLoad.java', import.meta.url));
const TOPIC: Cell = {
  partitions: 6,
  replicas: BROKERS,
  acks: 'all',
  sizeBytes: RECORD_BYTES,
  records: 0,
  rate: undefined,
  flush: 'os',
};

/** How to start each system, and whether records are on disk when they are acknowledged. */
const known: Readonly<
  Record<string, { readonly flush: Cell['flush']; readonly start: () => Promise<MeasuredSystem> }>
> = {
  tidemark: {
    flush: 'ack',
    start: () => startTidemark({ brokers: BROKERS, maxSeconds: MAX_SECONDS, kafkaListener: true }),
  },
  'tidemark-os': {
    flush: 'os',
    start: () =>
      startTidemark({
        brokers: BROKERS,
        maxSeconds: MAX_SECONDS,
        kafkaListener: true,
        settings: ['flush.policy=os'],
      }),
  },
  kafka: { flush: 'os', start: () => startKafka(BROKERS, MAX_SECONDS) },
  'kafka-ack': {
    flush: 'ack',
    start: () => startKafka(BROKERS, MAX_SECONDS, ['log.flush.interval.messages=1']),
  },
};

interface Options {
  readonly systems: readonly string[];
  readonly sizes: string;
  readonly seconds: string;
  readonly rounds: number;
}

function parse(): Options {
  const { values } = parseArgs({
    options: {
      systems: { type: 'string', default: 'tidemark,tidemark-os,kafka' },
      sizes: { type: 'string', default: '1,10,1000' },
      seconds: { type: 'string', default: '8' },
      rounds: { type: 'string', default: '5' },
    },
  });
  const { sizes, seconds } = values;
  const systems = choices(values.systems, 'systems', Object.keys(known));
  return { systems, sizes, seconds, rounds: Number(values.rounds) };
}

async function measure(name: string, { sizes, seconds }: Options): Promise<readonly Measurement[]> {
  const { flush, start } = known[name]!;
  const system = await start();
  try {
    await system.createTopic('transactions', { ...TOPIC, flush });
    const load = [system.kafkaServers!, 'transactions', String(RECORD_BYTES), seconds, sizes];
    const output = await runKafkaTool(LOAD, load, MAX_SECONDS * 1_000);
    return parseLoad(name, output);
  } finally {
    await system.stop();
  }
}

async function main(options: Options): Promise<void> {
  const missing = missingKafkaProgram();
  if (missing !== undefined) {
    process.stdout.write(`skipped: ${missing} is not installed\n`);
    return;
  }
  const results = await measureInTurn(options.rounds, options.systems, (name) => measure(name, options));
  process.stdout.write(renderTransactions(results));
}

await runCommand(USAGE, parse, main);
