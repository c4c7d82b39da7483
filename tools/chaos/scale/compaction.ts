// Measures log compaction on a real server. Records with few keys are written while the cleaner runs, and
// SIGKILL interrupts some compactions. At the end, the latest value of each key must be at the offset in its
// receipt. `tidemark log dump` and, if available, Kafka's DumpLogSegments must be able to read the log
// directory. Run it on an idle machine.
//
// The measurements depend on the machine. The exit code is 1 if a check fails.
import { execFile } from 'node:child_process';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Consumer, Producer, type Receipt } from '@tidemark/client';
import { defineScenario, option, print, type OptionValues, type Verdict } from '@tidemark/harness';
import { eventually } from '../../../test/eventually.ts';
import { Cluster } from '../../../test/integration/cluster.ts';
import { runCommand } from '../../../test/integration/start-server.ts';

const TOPIC = 'state';
const VALUE_BYTES = 100;
const AHEAD = 20_000;
const MAX_RSS_SAMPLE_MS = 100;

const mib = (bytes: number): string => `${(bytes / 1024 / 1024).toFixed(1)} MiB`;

const OPTIONS = {
  records: option.positive('number of records').default(1_000_000),
  keys: option.positive('number of keys').default(10_000),
  kills: option.nonNegative('number of kills').default(5),
  kafkaPeer: option.text('script', "runs Kafka's DumpLogSegments as `SCRIPT run DIR dump-log ...`"),
  kafkaDir: option.text('dir', 'the folder for that script'),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Kill a server while it compacts a log',
  options: OPTIONS,
  run,
});

async function run(values: Options): Promise<Verdict> {
  const faults: string[] = [];
  const check = (holds: boolean, what: string): void => {
    print(`${holds ? 'ok   ' : 'WRONG'} ${what}`);
    if (!holds) faults.push(what);
  };

  const cluster = await Cluster.start({
    nodes: [{ id: 1 }],
    settings: {
      'log.cleaner.backoff.ms': '50',
      // Only records below the flush checkpoint are compacted. By default it is written once a minute.
      'log.flush.offset.checkpoint.interval.ms': '250',
      'log.cleaner.dedupe.buffer.size': `${4 * 1024 * 1024}`,
      'logging.level': 'info',
    },
  });
  const [node] = cluster.nodes;
  const folder = join(node!.server.dataDirectory, `${TOPIC}-0`);

  let largestRss = 0;
  const sampling = setInterval(() => {
    if (!node!.server.isRunning) return;
    const { pid } = node!.server;
    readFile(`/proc/${pid}/status`, 'utf8').then(
      (status) => {
        largestRss = Math.max(largestRss, Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1] ?? 0) * 1024);
      },
      () => undefined,
    );
  }, MAX_RSS_SAMPLE_MS);

  async function isCleaning(): Promise<boolean> {
    return (await readdir(folder)).some((name) => name.endsWith('.cleaned'));
  }

  async function logBytes(): Promise<{ readonly bytes: number; readonly segments: readonly string[] }> {
    const segments = (await readdir(folder)).filter((name) => name.endsWith('.log')).sort();
    const sizes = await Promise.all(segments.map(async (name) => (await stat(join(folder, name))).size));
    return { bytes: sizes.reduce((sum, size) => sum + size, 0), segments };
  }

  try {
    const admin = cluster.admin();
    await admin.topics.create({
      name: TOPIC,
      partitions: 1,
      replicationFactor: 1,
      configs: {
        'cleanup.policy': 'compact',
        'segment.bytes': `${4 * 1024 * 1024}`,
        'min.cleanable.dirty.ratio': '0.1',
      },
    });
    const producer = new Producer({ brokers: cluster.addresses() });
    const latest = new Map<string, { readonly value: string; readonly receipt: Receipt }>();
    let acknowledged = 0;
    let rejected: unknown;
    let resume: (() => void) | undefined;
    let kills = 0;
    let inCleaning = 0;
    const startMs = performance.now();
    let killing: Promise<void> | undefined;

    async function kill(): Promise<void> {
      // Try to kill the server during a compaction.
      const deadline = performance.now() + 3_000;
      while (!(await isCleaning()) && performance.now() < deadline) await new Promise(setImmediate);
      if (await isCleaning()) inCleaning++;
      await node!.server.kill();
      kills++;
      await node!.start();
    }

    for (let at = 0; at < values.records && rejected === undefined; at++) {
      // Spread the keys, so that the last record of a key may be anywhere.
      const name = `key-${(Math.imul(at, 2_654_435_761) >>> 0) % values.keys}`;
      const value = `${at}`.padEnd(VALUE_BYTES, '.');
      producer.send({ topic: TOPIC, key: name, value }, (error, receipt) => {
        acknowledged++;
        if (receipt === undefined) rejected ??= error;
        else if ((latest.get(name)?.receipt.offset ?? -1) < receipt.offset)
          latest.set(name, { value, receipt });
        if (at - acknowledged < AHEAD) resume?.();
      });
      if (at + 1 - acknowledged >= AHEAD) await new Promise<void>((resolve) => (resume = resolve));
      const isDue = kills < values.kills && acknowledged > ((kills + 0.5) / values.kills) * values.records;
      if (isDue && killing === undefined) {
        killing = kill().finally(() => {
          killing = undefined;
        });
      }
    }
    await producer.flush();
    await killing;
    await producer.close();
    if (rejected !== undefined) throw rejected as Error;
    const writeSeconds = (performance.now() - startMs) / 1_000;
    print(
      `${values.records} records on ${values.keys} keys written in ${writeSeconds.toFixed(1)} s, ${kills} kills, ${inCleaning} of them with a .cleaned file on the disk`,
    );

    const before = await logBytes();
    // The log is clean when its size is stable. The active segment is never compacted.
    let lastBytes = -1;
    let sameSinceMs = performance.now();
    await eventually(
      'the log is clean',
      async () => {
        const { bytes } = await logBytes();
        if (bytes !== lastBytes || (await isCleaning())) {
          lastBytes = bytes;
          sameSinceMs = performance.now();
        }
        return performance.now() - sameSinceMs > 3_000 ? true : undefined;
      },
      120_000,
    );
    const after = await logBytes();
    print(
      `log: ${mib(before.bytes)} at the end of writing, ${mib(after.bytes)} in ${after.segments.length} segments clean; uncompacted it would be about ${mib(values.records * (VALUE_BYTES + 18))}`,
    );
    print(`largest resident memory of the server: ${mib(largestRss)}`);

    const consumer = new Consumer({ brokers: cluster.addresses() });
    const place = { topic: TOPIC, partition: 0 };
    const [end] = await consumer.endOffsets([place]);
    check(
      end!.offset === values.records,
      `the log ends at ${values.records}, each record at its offset (found ${end!.offset})`,
    );
    consumer.assign([{ ...place, position: 'start' }]);
    const found = new Map<string, { readonly value: string; readonly offset: number }>();
    let read = 0;
    let lastOffset = -1;
    let isOrdered = true;
    const { offset: lastWritten } = [...latest.values()].reduce((a, b) =>
      a.receipt.offset > b.receipt.offset ? a : b,
    ).receipt;
    for await (const record of consumer.records()) {
      read++;
      isOrdered &&= record.offset > lastOffset;
      lastOffset = record.offset;
      found.set(Buffer.from(record.keyBytes!).toString(), {
        value: Buffer.from(record.valueBytes!).toString(),
        offset: record.offset,
      });
      if (record.offset >= lastWritten) break;
    }
    await consumer.close();
    const wrong = [...latest].filter(([key, { value, receipt }]) => {
      const existing = found.get(key);
      return existing?.value !== value || existing.offset !== receipt.offset;
    });
    check(isOrdered, 'offsets rise');
    check(found.size === values.keys, `${values.keys} keys (found ${found.size})`);
    check(
      wrong.length === 0,
      `the latest value of each key at the offset of its receipt (${wrong.length} are not)`,
    );
    print(`${read} records are left`);

    await node!.server.stop();
    const atRest = await logBytes();
    const paths = atRest.segments.map((name) => join(folder, name));
    let dumpedRecords = 0;
    for (const path of paths) {
      const dumped = await runCommand(['log', 'dump', path, '-o', 'json']);
      if (dumped.code === 0) {
        const batches = JSON.parse(dumped.stdout) as readonly { readonly recordCount?: number }[];
        for (const { recordCount = 0 } of batches) dumpedRecords += recordCount;
      } else check(false, `log dump of ${path}: ${dumped.stderr.trim()}`);
    }
    // Another compaction may have run after the read.
    check(
      dumpedRecords <= read,
      `tidemark log dump reads ${dumpedRecords} records in ${paths.length} segments`,
    );
    const script = values.kafkaPeer;
    const directory = values.kafkaDir;
    if (script === undefined || directory === undefined) print('skipped: DumpLogSegments (no --kafka-peer)');
    else {
      const execute = promisify(execFile);
      const files = paths.join(',');
      const deep = await execute(
        'bash',
        [script, 'run', directory, 'dump-log', '--deep-iteration', '--files', files],
        {
          maxBuffer: 1 << 30,
        },
      );
      const seen = deep.stdout.split('\n').filter((line) => line.startsWith('| offset:')).length;
      check(
        !/invalid|error|exception|mismatch/i.test(deep.stderr) && !/isvalid: false/.test(deep.stdout),
        'DumpLogSegments finds every batch valid',
      );
      check(seen === dumpedRecords, `DumpLogSegments counts the same records (${seen})`);
      const indexes = paths.flatMap((path) => [
        path.replace(/log$/, 'index'),
        path.replace(/log$/, 'timeindex'),
      ]);
      const sane = await execute('bash', [
        ...[script, 'run', directory, 'dump-log', '--index-sanity-check'],
        ...['--files', indexes.join(',')],
      ]);
      const passed = sane.stdout
        .split('\n')
        .filter((line) => /passed sanity check|index is empty/.test(line)).length;
      check(passed === indexes.length, `its index check passes ${passed} of ${indexes.length}`);
    }
  } finally {
    clearInterval(sampling);
    await cluster.dispose();
  }
  return { passed: faults.length === 0, detail: `${faults.length} checks failed` };
}
