#!/usr/bin/env node
// `make demo NAME=durability`: shows what `acks`, `min.insync.replicas` and `flush.policy` cost, and what
// they protect from. docs/guides/durability.md explains the tables. The exit code is 1 if a guarantee was
// broken. `--short` runs the same steps without waiting, for the test.
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { DemoCluster } from './cluster.js';
import { FAULTS } from './faults.js';
import { IN_FLIGHT, measureSpeed, RECORD_BYTES } from './speed.js';
import { RECORDS_PER_SECOND, Writer } from './writer.js';

const DEFAULTS = { acks: 'all', minInSync: 2, flush: 'ack' };
/** With acks 0 and 1, the other two settings do not change when a record is acknowledged. */
const COMBINATIONS = [
  { acks: '0', minInSync: 2, flush: 'ack' },
  { acks: '1', minInSync: 2, flush: 'ack' },
  { acks: 'all', minInSync: 1, flush: 'ack' },
  { acks: 'all', minInSync: 2, flush: 'os' },
  DEFAULTS,
  { acks: 'all', minInSync: 3, flush: 'ack' },
];

const FULL = {
  rounds: 3,
  measureMs: 1_000,
  steadyMs: 2_000,
  outageMs: 6_000,
  timeoutMs: 3_000,
  settings: {},
};
/** A busy machine must not cause failures of its own, so only the end of a process counts as one. */
const SHORT = {
  rounds: 1,
  measureMs: 0,
  steadyMs: 0,
  outageMs: 0,
  timeoutMs: 1_000,
  settings: { 'broker.unreachable.timeout.ms': '60000', 'broker.session.timeout.ms': '60000' },
};
const plan = parseArgs({ options: { short: { type: 'boolean' } } }).values.short ? SHORT : FULL;

const say = (text = '') => process.stdout.write(`${text}\n`);
const whole = (value) => Math.round(value).toLocaleString('en-US');
const topicOf = ({ acks, minInSync, flush }) => `acks-${acks}-min-${minInSync}-flush-${flush}`;

/** Prints the header, and returns a function that prints the row of a combination. */
function table(...headers) {
  const line = (settings, cells) =>
    [
      ...settings.map((text, at) => text.padEnd([4, 7, 5][at])),
      ...cells.map((text, at) => text.padStart(headers[at].length)),
    ].join('  ');
  say(line(['ACKS', 'MIN ISR', 'FLUSH'], headers));
  return (combination, ...cells) => {
    const { acks, minInSync, flush } = combination;
    say(line([acks, `${minInSync}`, flush], cells) + (combination === DEFAULTS ? '  (default)' : ''));
  };
}

let running;
let isInterrupted = false;
// Ctrl-C must not leave servers or directories behind.
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => {
    isInterrupted = true;
    void Promise.resolve(running?.dispose()).finally(() => process.exit(130));
  });
}

async function withCluster(hasProxies, body) {
  const cluster = (running = new DemoCluster());
  try {
    await cluster.start({ settings: plan.settings, hasProxies });
    return await body(cluster);
  } catch (error) {
    if (isInterrupted) await new Promise(() => undefined);
    process.stderr.write(cluster.log);
    throw error;
  } finally {
    await cluster.dispose();
  }
}

/**
 * The combinations take turns, so that other load on the machine affects all of them alike. Prints the
 * medians of the rounds.
 */
async function showSpeed(cluster) {
  await measureSpeed(cluster, 'warm-up', DEFAULTS, plan.measureMs * plan.rounds);
  const results = COMBINATIONS.map(() => []);
  for (let round = 0; round < plan.rounds; round++) {
    for (const [at, each] of COMBINATIONS.entries())
      results[at].push(await measureSpeed(cluster, `${topicOf(each)}-${round}`, each, plan.measureMs));
  }
  const row = table('RECORDS/S', 'P50 MS', 'P99 MS');
  for (const [at, combination] of COMBINATIONS.entries()) {
    const median = (name) =>
      results[at].map((result) => result[name]).sort((a, b) => a - b)[plan.rounds >> 1];
    row(combination, whole(median('perSecond')), median('p50Ms').toFixed(2), median('p99Ms').toFixed(2));
  }
}

/** All combinations write at the same time, so that they meet the same fault. Returns the counts of each. */
async function runFault(cluster, fault) {
  const topics = COMBINATIONS.map(topicOf);
  await Promise.all(COMBINATIONS.map((each) => cluster.createTopic(topicOf(each), each)));
  const untilInSync = () =>
    cluster.untilPartitions(
      'all replicas are in sync',
      topics,
      ({ inSyncReplicas }) => inSyncReplicas.length === 3,
    );
  await untilInSync();
  const writers = COMBINATIONS.map(
    (each) => new Writer(cluster.brokers, topicOf(each), each, plan.timeoutMs),
  );
  const untilWriting = () =>
    Promise.all([sleep(plan.steadyMs), ...writers.map((writer) => writer.untilNext('acknowledged'))]);
  try {
    await untilWriting();
    for (const writer of writers) writer.forgetPauses();
    await fault.run({ cluster, writers, outageMs: plan.outageMs });
    await untilInSync();
    await untilWriting();
    return await Promise.all(writers.map((writer) => writer.count()));
  } finally {
    await Promise.all(writers.map((writer) => writer.close()));
  }
}

function brokenGuarantees(combination, { lost, refusedButStored, duplicated }) {
  const { acks, minInSync } = combination;
  return [
    acks === 'all' && minInSync > 1 && lost > 0 && `${lost} acknowledged records were lost`,
    acks === 'all' && duplicated > 0 && `${duplicated} records were stored twice`,
    refusedButStored > 0 && `${refusedButStored} refused records were stored`,
  ].flatMap((text) => (text ? [`${topicOf(combination)}: ${text}`] : []));
}

say(
  'Three brokers and a controller run on this machine. Each row is a topic with one partition and three replicas,',
);
say(
  'written over gRPC. MIN ISR is min.insync.replicas, and FLUSH is flush.policy. This takes about two minutes.',
);
say(
  `\nNo fault: the rate with ${whole(IN_FLIGHT)} records of ${RECORD_BYTES} bytes in flight, and the latency with one`,
);
await withCluster(false, showSpeed);
say(
  `\nDuring each fault, every row writes ${RECORDS_PER_SECOND} records per second, and gives up on a record after ${plan.timeoutMs / 1_000} s.`,
);
const broken = [];
for (const fault of FAULTS) {
  say(`\n${fault.title}`);
  const counts = await withCluster(true, (cluster) => runFault(cluster, fault));
  const row = table('LONGEST PAUSE', 'ACKNOWLEDGED', 'REFUSED', 'UNKNOWN', ' LOST');
  for (const [at, combination] of COMBINATIONS.entries()) {
    const { pauseMs, acknowledged, refused, unknown, lost } = counts[at];
    row(
      combination,
      `${(pauseMs / 1_000).toFixed(1)} s`,
      ...[acknowledged, refused, unknown, lost].map(whole),
    );
    broken.push(...brokenGuarantees(combination, counts[at]));
  }
}
say(
  '\nLOST records were acknowledged, but are not in the log. REFUSED ones were not stored, and UNKNOWN ones may be.',
);
say('flush.policy shows only its cost here: it protects from a power failure, which this demo cannot cause.');
say('docs/guides/durability.md explains the tables and how to choose.\n');
for (const text of broken) say(`FAILED: ${text}`);
if (broken.length === 0)
  say(
    'PASSED: acks=all with min.insync.replicas of 2 or more lost nothing, and no refused record was stored',
  );
process.exitCode = broken.length === 0 ? 0 : 1;
