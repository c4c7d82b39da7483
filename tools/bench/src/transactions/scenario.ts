// Compares transactions with as many records without a transaction, with three brokers of each system and
// Kafka's Java client.
import { fileURLToPath } from 'node:url';
import { defineScenario, option, type OptionValues } from '@tidemark/harness';
import type { Cell } from '../cell.ts';
import { requireKafka, runKafkaTool } from '../kafka-jars.ts';
import { startKafka } from '../kafka-system.ts';
import { measureInTurn } from '../rounds.ts';
import type { MeasuredSystem } from '../system.ts';
import { startTidemark } from '../tidemark-system.ts';
import { parseLoad, renderTransactions, type Measurement } from './figures.ts';

const OPTIONS = {
  systems: option
    .choice(['tidemark', 'tidemark-os', 'kafka', 'kafka-ack'], 'systems (-os: no fsync, -ack: fsync)')
    .list()
    .default(['tidemark', 'tidemark-os', 'kafka']),
  sizes: option.positive('records per transaction').list().default([1, 10, 1_000]),
  seconds: option.positive('duration of each measurement; the first 30% do not count').default(8),
  rounds: option.positive('measure each system this many times in turn').default(5),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Transactions, next to Kafka (needs Java and Maven)',
  options: OPTIONS,
  run,
});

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

async function measure(name: string, { sizes, seconds }: Options): Promise<readonly Measurement[]> {
  const { flush, start } = known[name]!;
  const system = await start();
  try {
    await system.createTopic('transactions', { ...TOPIC, flush });
    const load = [system.kafkaServers!, 'transactions', String(RECORD_BYTES), `${seconds}`, sizes.join(',')];
    const output = await runKafkaTool(LOAD, load, MAX_SECONDS * 1_000);
    return parseLoad(name, output);
  } finally {
    await system.stop();
  }
}

async function run(options: Options): Promise<void> {
  requireKafka();
  const results = await measureInTurn(options.rounds, options.systems, (name) => measure(name, options));
  process.stdout.write(renderTransactions(results));
}
