// Measures how long a new member of a group of twelve waits for its first record, and how much of the time of
// 100 queue workers is used. Each system has three brokers.
import { fileURLToPath } from 'node:url';
import { defineScenario, option, progress, type OptionValues } from '@tidemark/harness';
import type { Cell } from '../cell.ts';
import { outputOf } from '../child.ts';
import { requireKafka, runKafkaTool } from '../kafka-jars.ts';
import { startKafka } from '../kafka-system.ts';
import { alignedTable, count, fixed } from '../report.ts';
import { measureInTurn, range } from '../rounds.ts';
import type { MeasuredSystem } from '../system.ts';
import { startTidemark } from '../tidemark-system.ts';

const LOADS = ['classic', 'consumer', 'queue'] as const;
type Load = (typeof LOADS)[number];

const OPTIONS = {
  systems: option.choice(['tidemark', 'kafka'], 'systems to compare').list().default(['tidemark', 'kafka']),
  loads: option
    .choice(LOADS, 'joins with either group protocol, or jobs of a share group')
    .list()
    .default(LOADS),
  joins: option.positive('how often a member joins in each round').default(5),
  jobs: option.positive('jobs in each round').default(20_000),
  maxPollRecords: option.positive('jobs that a worker holds at a time').default(1),
  rounds: option.positive('measure each system this many times in turn').default(2),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Consumer groups and share groups, next to Kafka (needs Java and Maven)',
  options: OPTIONS,
  run,
});

const BROKERS = 3;
const MAX_SECONDS = 900;
/** Each of thirteen members has two partitions. */
const JOIN_PARTITIONS = 26;
const QUEUE_PARTITIONS = 4;

const systems: Readonly<Record<string, () => Promise<MeasuredSystem>>> = {
  tidemark: () => startTidemark({ brokers: BROKERS, maxSeconds: MAX_SECONDS, kafkaListener: true }),
  kafka: () => startKafka(BROKERS, MAX_SECONDS),
};

interface Column {
  /** Name in the JSON of the load programs. */
  readonly name: string;
  readonly title: string;
  readonly text: (value: number) => string;
}

const JOIN_COLUMNS: readonly Column[] = [
  { name: 'firstRecordMs', title: 'FIRST-RECORD-MS', text: count },
  { name: 'pauseMs', title: 'OTHERS-PAUSE-MS', text: count },
  { name: 'unreadMs', title: 'PARTITION-UNREAD-MS', text: count },
];
const QUEUE_COLUMNS: readonly Column[] = [
  { name: 'used', title: 'WORKERS-TIME-%', text: (share) => fixed(share * 100, 1) },
  { name: 'seconds', title: 'SECONDS', text: (seconds) => fixed(seconds, 1) },
  { name: 'wrong', title: 'WRONG-ATTEMPTS', text: count },
];

interface Measurement {
  readonly system: string;
  readonly client: string;
  readonly load: Load;
  readonly figures: Readonly<Record<string, number>>;
}

async function measure(name: string, options: Options): Promise<readonly Measurement[]> {
  const system = await systems[name]!();
  const results: Measurement[] = [];
  try {
    for (const load of options.loads) {
      for (const client of system.servers === undefined ? ['java'] : ['java', 'tidemark']) {
        progress(`  ${load} with the client of ${client === 'java' ? 'Kafka' : 'Tidemark'}`);
        const topic = `${load}-${client}`;
        const partitions = load === 'queue' ? QUEUE_PARTITIONS : JOIN_PARTITIONS;
        await system.createTopic(topic, topicOf(partitions));
        const output = await runLoad(system, client, load, topic, options);
        const lines = output.split('\n').filter((line) => line.startsWith('{'));
        if (lines.length === 0) throw new Error(`the load program printed no measurements: ${output.trim()}`);
        const figures = lines.map((line) => JSON.parse(line) as Measurement['figures']);
        results.push(...figures.map((each) => ({ system: name, client, load, figures: each })));
        await system.deleteTopic(topic);
      }
    }
  } finally {
    await system.stop();
  }
  return results;
}

const topicOf = (partitions: number): Cell => ({
  partitions,
  replicas: BROKERS,
  acks: 'all',
  sizeBytes: 100,
  records: 0,
  rate: undefined,
  flush: 'os',
});

async function runLoad(
  system: MeasuredSystem,
  client: string,
  load: Load,
  topic: string,
  { joins, jobs, maxPollRecords }: Options,
): Promise<string> {
  const args =
    load === 'queue' ? [topic, 'workers', `${jobs}`, `${maxPollRecords}`] : [topic, load, `${joins}`];
  if (client === 'java') {
    const program = load === 'queue' ? 'QueueLoad.java' : 'JoinLoad.java';
    const source = fileURLToPath(new URL(`../../load/${program}`, import.meta.url));
    return runKafkaTool(source, [system.kafkaServers!, ...args], MAX_SECONDS * 1_000);
  }
  const program = load === 'queue' ? 'queue-load.js' : 'join-load.js';
  const path = fileURLToPath(new URL(program, import.meta.url));
  return outputOf(process.execPath, [path, system.servers!, ...args], MAX_SECONDS * 1_000);
}

function render(results: readonly Measurement[]): string {
  const joins = results.filter(({ load }) => load !== 'queue');
  const work = results.filter(({ load }) => load === 'queue');
  return [tableOf(joins, JOIN_COLUMNS), tableOf(work, QUEUE_COLUMNS)]
    .filter((table) => table !== '')
    .join('\n');
}

function tableOf(results: readonly Measurement[], columns: readonly Column[]): string {
  if (results.length === 0) return '';
  const measurementKey = ({ load, system, client }: Measurement): string => `${load} ${system} ${client}`;
  const rows = [...new Set(results.map(measurementKey))].sort().map((key) => {
    const group = results.filter((each) => measurementKey(each) === key);
    const rangeOf = ({ name, text }: Column): string => {
      const values = group.map(({ figures }) => figures[name]!);
      return range(values, text);
    };
    return [...key.split(' '), ...columns.map(rangeOf)];
  });
  return alignedTable([['LOAD', 'SYSTEM', 'CLIENT', ...columns.map(({ title }) => title)], ...rows]);
}

async function run(options: Options): Promise<void> {
  requireKafka();
  const results = await measureInTurn(options.rounds, options.systems, (name) => measure(name, options));
  process.stdout.write(render(results));
}
