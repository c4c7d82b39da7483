// Sends much more data through brokers than their disks keep. Three clients read it back, before and after
// the loss of the whole cluster.
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import {
  defineScenario,
  option,
  print,
  processUsage,
  requirePrograms,
  S3Server,
  type OptionValues,
  type RunContext,
  type Verdict,
} from '@tidemark/harness';
import { outputOf, run as runProgram } from '../child.ts';
import { requireKafka, runKafkaTool } from '../kafka-jars.ts';
import { count } from '../report.ts';
import { CLI } from '../tidemark-system.ts';
import { GB, MB, PARTITIONS, TieredCluster, timed } from './tiered-cluster.ts';

const OPTIONS = {
  gigabytes: option.decimal('data to write').default(20),
  localGigabytes: option.decimal('local retention of each broker').default(1),
};

export const scenario = defineScenario({
  summary: 'Data far beyond the local retention, read back before and after a restore',
  options: OPTIONS,
  run,
});

const TOPIC = 'volume';
const READ_MS = 3_600_000;

type Hashes = readonly string[];

async function hashesOf(
  feed: (onValue: (partition: number, value: Uint8Array) => void) => Promise<unknown>,
): Promise<Hashes> {
  const hashes = PARTITIONS.map(() => createHash('sha256'));
  await feed((partition, value) => void hashes[partition]!.update(value));
  return hashes.map((hash) => hash.digest('hex'));
}

const readers: Readonly<Record<string, (cluster: TieredCluster) => Promise<Hashes>>> = {
  tidemark: (cluster) => hashesOf((onValue) => cluster.consume(TOPIC, onValue)),
  java: async (cluster) => {
    const program = fileURLToPath(new URL('../../kafka/TopicHash.java', import.meta.url));
    return (await runKafkaTool(program, [cluster.addresses('KAFKA').join(), TOPIC], READ_MS))
      .trim()
      .split('\n');
  },
  librdkafka: (cluster) =>
    hashesOf((onValue) =>
      Promise.all(
        PARTITIONS.map((partition) => {
          const source = [
            '-b',
            cluster.addresses('KAFKA').join(),
            '-t',
            TOPIC,
            '-p',
            `${partition}`,
            '-o',
            'beginning',
          ];
          // With a full queue, librdkafka pauses for a second.
          const kcat = spawn(
            'kcat',
            ['-C', '-e', '-q', '-f', '%s', '-X', 'queued.max.messages.kbytes=262144', ...source],
            { stdio: ['ignore', 'pipe', 'inherit'], timeout: READ_MS },
          );
          kcat.stdout.on('data', (chunk: Buffer) => onValue(partition, chunk));
          return once(kcat, 'close');
        }),
      ),
    ),
};

async function write(cluster: TieredCluster, totalBytes: number): Promise<Hashes> {
  let [written, diskBytes] = [[] as Hashes, 0];
  const sampling = setInterval(() => {
    void runProgram('du', ['-sk', cluster.servers.node(1).dataDirectory], { maxMs: 10_000 }).then(
      ({ stdout }) => (diskBytes = Math.max(diskBytes, 1_024 * (parseInt(stdout, 10) || 0))),
    );
  }, 2_000);
  const requests = await cluster.requestsPerGb(totalBytes, async () => {
    const seconds = await timed(async () => {
      written = await hashesOf((onValue) =>
        cluster.produce(TOPIC, totalBytes, { valueBytes: 10_000, batchBytes: MB, onValue }),
      );
      await cluster.finishUploads(TOPIC);
    });
    print(
      `written and uploaded at ${count(totalBytes / MB / seconds)} MB/s; at most ${count(diskBytes / MB)} MB on the disk of broker 1`,
    );
  });
  clearInterval(sampling);
  print(`requests per GB: ${requests}`);
  return written;
}

/** Returns the number of clients that got other data. */
async function readBack(cluster: TieredCluster, written: Hashes, totalBytes: number): Promise<number> {
  let wrong = 0;
  for (const [name, read] of Object.entries(readers)) {
    let [hashes, seconds] = [[] as Hashes, 0];
    const requests = await cluster.requestsPerGb(
      totalBytes,
      async () => (seconds = await timed(async () => (hashes = await read(cluster)))),
    );
    const isSame = hashes.join() === written.join();
    if (!isSame) wrong += 1;
    const memory = count(processUsage(cluster.servers.node(1).pid).rssBytes / MB);
    print(
      `${name}: ${isSame ? 'same hashes' : 'OTHER HASHES'}, ${count(totalBytes / MB / seconds)} MB/s; per GB: ${requests}; broker 1 has ${memory} MB of memory`,
    );
  }
  return wrong;
}

async function run(
  { gigabytes, localGigabytes }: OptionValues<typeof OPTIONS>,
  { defer }: RunContext,
): Promise<Verdict> {
  requireKafka();
  requirePrograms('kcat', 'du');
  const totalBytes = gigabytes * GB;
  const store = await S3Server.start();
  defer(() => store.dispose());
  const source = await TieredCluster.start(store);
  await source.createTopic(TOPIC, localGigabytes * GB);
  const written = await write(source, totalBytes);
  let wrong = await readBack(source, written, totalBytes);
  await source.dispose();

  const restored = await TieredCluster.start(store, { 'cluster.id': 'restored' });
  const seconds = await timed(async () =>
    print(
      await outputOf(
        process.execPath,
        [CLI, 'restore', '--brokers', restored.addresses('CLIENT').join()],
        READ_MS,
      ),
    ),
  );
  print(`restored in ${seconds.toFixed(1)} s`);
  wrong += await readBack(restored, written, totalBytes);
  await restored.dispose();
  return { passed: wrong === 0, detail: `${wrong} reads of ${gigabytes} GB differed` };
}
