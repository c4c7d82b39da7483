#!/usr/bin/env node
// `make demo`: sends a file line by line through a cluster of three real servers, and kills one of the
// partition leaders with SIGKILL halfway. The other nodes take over, the producer retries, and the killed
// node restarts and catches up. At the end all records are read and compared with the file: every line
// exactly once and in order within its partition, by SHA-256. The exit code is 0 if everything matches,
// otherwise 1. All temporary data is removed.
import { Buffer } from 'node:buffer';
import { createHash } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import { setTimeout } from 'node:timers';
import { fileURLToPath } from 'node:url';
import { Consumer, Producer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { cliOf, FAST_FAILOVER, LocalCluster } from '@tidemark/launcher';
import { readInput } from './input.js';

const TOPIC = 'documentation';
const PARTITIONS = 3;
const NODES = 3;
const IN_SYNC_MS = 30_000;
const START_MS = 60_000;
const CLI = cliOf(fileURLToPath(new URL('../..', import.meta.url)));
// Maximum number of unacknowledged records. It keeps the producer busy, but ensures that the kill happens in
// the middle of the file.
const AHEAD = 5_000;

const begunMs = performance.now();
const say = (text) =>
  process.stdout.write(`[${((performance.now() - begunMs) / 1_000).toFixed(2).padStart(6)} s] ${text}\n`);
const number = (value) => value.toLocaleString('en-US');
const lineOf = ({ key, value }) => `${key}\t${value}\n`;
const sha256 = (lines) => {
  const hash = createHash('sha256');
  for (const line of lines) hash.update(line);
  return hash.digest('hex');
};

/**
 * Sends all lines and limits only the number of unacknowledged ones. Halfway through, it kills the leader of
 * partition 0. Returns the receipts by line, and the killed node.
 * @param {readonly import('@tidemark/launcher').LocalNode[]} nodes
 * @param {Admin} admin
 * @param {readonly import('./input.js').InputLine[]} lines
 */
async function produce(nodes, admin, lines) {
  const producer = new Producer({ brokers: nodes.map(({ address }) => address) });
  const receipts = new Array(lines.length);
  const half = Math.floor(lines.length / 2);
  let acknowledged = 0;
  let sent = 0;
  let failure;
  let killing;
  let resume;
  let victim;
  let killedMs;
  let nextMs;
  const kill = async () => {
    const led = await leaders(admin);
    victim = nodes.find(({ id }) => id === led[0]);
    const { pid } = victim;
    await victim.kill();
    killedMs = performance.now();
    const count = led.filter((id) => id === victim.id).length;
    say(
      `killed node ${victim.id} (SIGKILL, pid ${pid}), which led ${count} of ${PARTITIONS} partitions, at ${number(acknowledged)} records acknowledged and ${number(sent - acknowledged)} in flight`,
    );
  };
  for (const [at, { key, value }] of lines.entries()) {
    producer.send({ topic: TOPIC, key, value }, (error, receipt) => {
      if (error === undefined) {
        receipts[at] = receipt;
        acknowledged++;
        if (acknowledged === half) killing = kill();
        // A higher leader epoch means that this partition has a new leader after the kill.
        if (killedMs !== undefined && nextMs === undefined && receipt.leaderEpoch > 0)
          nextMs = performance.now();
      } else failure ??= error;
      if (sent - acknowledged < AHEAD || failure !== undefined) resume?.();
    });
    sent++;
    if (sent - acknowledged >= AHEAD) await new Promise((resolve) => (resume = resolve));
    if (failure !== undefined) break;
  }
  await producer.flush();
  await killing;
  const { batchesRetried, duplicateBatches } = producer.metrics;
  await producer.close();
  if (failure !== undefined) throw failure;
  if (victim === undefined) throw new Error('no node was killed, because too few records were acknowledged');
  const takeOverMs = nextMs === undefined ? undefined : nextMs - killedMs;
  return { receipts, victim, takeOverMs, batchesRetried, duplicateBatches };
}

/** Returns the leader of each partition. */
async function leaders(admin) {
  const described = await admin.topics.describe(TOPIC);
  return described.partitions.map(({ leaderId }) => leaderId);
}

/** Resolves when all replicas of all partitions are in sync. */
async function allInSync(admin) {
  const endMs = performance.now() + IN_SYNC_MS;
  for (;;) {
    const described = await admin.topics.describe(TOPIC);
    if (described.partitions.every(({ inSyncReplicas }) => inSyncReplicas.length === NODES)) return;
    if (performance.now() > endMs) throw new Error('some replicas did not get in sync in time');
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

/** Reads all records of the topic, by partition and in order. */
async function readBack(nodes) {
  const consumer = new Consumer({ brokers: nodes.map(({ address }) => address) });
  const places = Array.from({ length: PARTITIONS }, (_, partition) => ({ topic: TOPIC, partition }));
  const ends = await consumer.endOffsets(places);
  let left = ends.reduce((sum, { offset }) => sum + offset, 0);
  const partitions = places.map(() => []);
  consumer.assign(places.map((place) => ({ ...place, position: 'start' })));
  for await (const record of consumer.records()) {
    partitions[record.partition].push({
      offset: record.offset,
      line: lineOf({
        key: Buffer.from(record.keyBytes).toString('utf8'),
        value: Buffer.from(record.valueBytes).toString('utf8'),
      }),
    });
    if (--left === 0) break;
  }
  await consumer.close();
  return partitions;
}

/** Compares the records with the file. Returns whether everything matches. */
function compare(input, receipts, partitions) {
  let sound = true;
  const rows = [];
  const rebuilt = new Array(input.lines.length);
  for (const [partition, records] of partitions.entries()) {
    const sentHere = [...input.lines.keys()].filter((at) => receipts[at]?.partition === partition);
    const expected = sentHere.map((at) => lineOf(input.lines[at]));
    const before = sha256(expected);
    const after = sha256(records.map(({ line }) => line));
    // Offsets without gaps, and each line at the offset of its receipt, prove that records are stored exactly
    // once and in order.
    const gapless = records.every(({ offset }, at) => offset === at);
    const asReceipted = sentHere.every((at, place) => receipts[at].offset === place);
    const good = before === after && gapless && asReceipted && records.length === expected.length;
    sound &&= good;
    records.forEach(({ line }, place) => {
      if (place < sentHere.length) rebuilt[sentHere[place]] = line;
    });
    rows.push({
      name: `partition ${partition}`,
      sent: expected.length,
      read: records.length,
      before,
      after,
      good,
    });
  }
  const read = partitions.reduce((sum, records) => sum + records.length, 0);
  const after = sha256(rebuilt.map((line) => line ?? ''));
  const good = after === input.sha256 && read === input.lines.length;
  rows.push({ name: 'complete file', sent: input.lines.length, read, before: input.sha256, after, good });
  process.stdout.write('\n                       SENT       READ  SHA-256 SENT      SHA-256 READ\n');
  for (const row of rows) {
    const counts = `${number(row.sent).padStart(9)}  ${number(row.read).padStart(9)}`;
    const hashes = `${row.before.slice(0, 16)}  ${row.after.slice(0, 16)}`;
    process.stdout.write(
      `${row.name.padEnd(16)}  ${counts}  ${hashes}  ${row.good ? 'same' : 'DIFFERENT'}\n`,
    );
  }
  process.stdout.write('\n');
  return sound && good;
}

const cluster = await LocalCluster.create({
  command: [CLI],
  nodes: NODES,
  settings: { 'logging.level': 'error', ...FAST_FAILOVER },
  timeoutMs: START_MS,
});
const { nodes } = cluster;
// Ctrl-C must not leave servers or directories behind.
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => void cluster.dispose().finally(() => process.exit(130)));
}
let admin;
try {
  const input = readInput();
  say(
    `input: ${number(input.lines.length)} lines of ${input.name}, ${number(input.bytes)} bytes, SHA-256 ${input.sha256.slice(0, 16)}`,
  );
  await Promise.all(nodes.map((node) => node.start()));
  say(`started a cluster of ${NODES} servers (pids ${nodes.map(({ pid }) => pid).join(', ')})`);
  admin = new Admin({ brokers: nodes.map(({ address }) => address) });
  await admin.topics.create({ name: TOPIC, partitions: PARTITIONS, replicationFactor: NODES });
  say(`topic "${TOPIC}": ${PARTITIONS} partitions with ${NODES} replicas, acks=all, file names as keys`);
  const producingMs = performance.now();
  const { receipts, victim, takeOverMs, batchesRetried, duplicateBatches } = await produce(
    nodes,
    admin,
    input.lines,
  );
  const seconds = (performance.now() - producingMs) / 1_000;
  if (takeOverMs !== undefined) {
    say(`the new leader acknowledged the first record ${Math.round(takeOverMs)} ms after the kill`);
  }
  say(
    `all ${number(input.lines.length)} lines acknowledged after ${seconds.toFixed(2)} s; ${batchesRetried} batches retried, ${duplicateBatches} of them detected as duplicates`,
  );
  const backMs = performance.now();
  await victim.restart();
  await allInSync(admin);
  say(`node ${victim.id} restarted and was in sync after ${Math.round(performance.now() - backMs)} ms`);
  const readingMs = performance.now();
  const partitions = await readBack(nodes);
  say(`read all records in ${Math.round(performance.now() - readingMs)} ms`);
  const sound = compare(input, receipts, partitions);
  await admin.close();
  const exits = await cluster.stop();
  const clean = exits.every((exit) => exit === 0);
  say(`the servers shut down (exit codes ${exits.join(', ')})`);
  say(sound && clean ? 'PASSED: every line exactly once, in order' : 'FAILED: see above');
  process.exitCode = sound && clean ? 0 : 1;
} catch (error) {
  say(`FAILED: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
  process.stderr.write(cluster.stderr);
  process.exitCode = 1;
} finally {
  await admin?.close();
  await cluster.dispose();
}
