// `make suite NAME=migration`: follows docs/guides/migrating-from-kafka.md from Apache Kafka to Tidemark and
// back, with the data that MirrorMaker's defaults would damage. Then it proves that the comparison can fail.
import { randomBytes } from 'node:crypto';
import { requireKafka } from '@tidemark/bench';
import { defineScenario, print, progress, requirePrograms } from '@tidemark/harness';
import { expect } from 'chai';
import { eventually, until } from '../eventually.ts';
import { startKafka, startTidemark, type Cluster } from './clusters.ts';
import { Guide, type Command } from './guide.ts';
import { plantDifferences } from './planted-differences.ts';

const DAY_MS = 86_400_000;
const MAX_WAIT_MS = 600_000;

interface Migration {
  readonly kafka: Cluster;
  readonly tidemark: Cluster;
  readonly guide: Guide;
}

export const scenario = defineScenario({
  summary: 'Follow the migration guide from a secured Kafka and back, and plant differences for its check',
  options: {},
  async run(_options, context) {
    requireKafka();
    requirePrograms('javac');
    const [kafka, tidemark] = [await startKafka(context), await startTidemark(context)];
    const guide = new Guide(context.folder, kafka, tidemark);
    const migration = { kafka, tidemark, guide };
    for (const cluster of [kafka, tidemark])
      for (const user of ['mirror', 'shop']) await cluster.createUser(user);

    await useKafka(migration);
    await moveToTidemark(migration);
    await goBack(migration, await useTidemark(migration));
    expect([...guide.unused], 'blocks that did not run').to.eql([]);

    progress('planting differences');
    const expected = await plantDifferences(kafka, tidemark);
    const lines = await guide.run(`${guide.block('compare kafka=')} --topics '(?!words|count-).*'`, 1);
    const found = lines.map((line) => expected.find((start) => line.startsWith(start)) ?? line);
    expect(found, lines.join('\n')).to.have.members(expected);
    await checkOptions(migration);
    print(`${expected.length} planted differences found`);
    return { passed: true };
  },
});

async function useKafka({ kafka, guide }: Migration): Promise<void> {
  progress('filling Kafka');
  await kafka.allow('shop', 'TOPIC', 'orders');
  await kafka.allow('shop', 'TRANSACTIONAL_ID', 'shop-');
  await kafka.setQuota('shop', 1e6);
  await kafka.setQuota(null, 1e9);
  await kafka.createTopic('orders', { 'min.insync.replicas': '1' }, 3);
  await kafka.createTopic('scans', { 'max.message.bytes': '5000000' });
  await kafka.createTopic('audit', { 'message.timestamp.type': 'LogAppendTime' });
  for (const topic of ['db.replica', 'quiet', 'empty', 'words']) await kafka.createTopic(topic);
  for (const topic of ['db.replica', 'quiet', 'audit']) await kafka.write(topic, 'old');
  await kafka.createTopic('forecasts', { 'message.timestamp.after.max.ms': String(2 * DAY_MS) });
  await kafka.write('forecasts', { value: 'rain', timestamp: String(Date.now() + DAY_MS) });
  await kafka.commit('connect-sink', 'quiet');
  await writeDifficultRecords(kafka);
  await countWord(guide, kafka, 1);
}

async function moveToTidemark({ tidemark, guide }: Migration): Promise<void> {
  progress('moving to Tidemark');
  const compare = guide.block('compare kafka=');
  await guide.run(guide.block('copy-access kafka='));
  const mirror = guide.start(guide.block('to-tidemark.properties'));
  await eventually(
    'the copy',
    async () => (await tidemark.committed('billing', 'orders')) === 2,
    MAX_WAIT_MS,
  );
  await untilCaughtUp(guide, compare);
  await guide.run(guide.block('prepare-return'), 2);
  await mirror.stop();
  await guide.run(guide.block('copy-settings kafka='));
  expect(await guide.run(compare)).to.eql(['same']);
  expect(await tidemark.endOffset('orders'), 'committed orders').to.equal(2);
}

/** Returns the mirror back, which is still running. */
async function useTidemark({ kafka, tidemark, guide }: Migration): Promise<Command> {
  progress('using Tidemark');
  const start = guide.block('prepare-return');
  const mirror = guide.start(start);
  await until(() => mirror.lines().includes('done'));
  await writeDifficultRecords(tidemark);
  await countWord(guide, tidemark, 2);
  await tidemark.createTopic('refunds');
  await tidemark.write('refunds', 'first', { value: 'waits', headers: { 'tidemark.delay.ms': '36000000' } });
  await tidemark.allow('shop', 'TOPIC', 'refunds');
  await tidemark.setQuota('shop', 2e6);
  await eventually('the copy', async () => (await kafka.endOffset('scans')) === 4, MAX_WAIT_MS);

  await mirror.stop();
  for (const topic of ['quiet', 'empty', 'audit']) await tidemark.write(topic, 'while the mirror restarts');
  // New positions would skip these records.
  await guide.run(start, 2);
  return guide.start(start.split('&&')[1]!);
}

async function goBack({ kafka, guide }: Migration, mirror: Command): Promise<void> {
  progress('going back');
  const compare = guide.block('compare tidemark=');
  await eventually('the copy', async () => (await kafka.endOffset('empty')) > 0, MAX_WAIT_MS);
  await untilCaughtUp(guide, compare);
  await mirror.stop();
  await guide.run(guide.block('copy-access tidemark='));
  expect(await guide.run(compare)).to.eql(['same']);
  for (const [topic, count] of Object.entries({ 'db.replica': 1, quiet: 2, empty: 1, refunds: 1, scans: 4 }))
    expect(await kafka.endOffset(topic), topic).to.equal(count);
  expect(await kafka.committed('billing', 'orders')).to.equal(await kafka.endOffset('orders'));
  await countWord(guide, kafka, 3);
}

/** Each option hides the planted differences that it names, and no others. */
async function checkOptions({ kafka, guide }: Migration): Promise<void> {
  const since = new Date().toISOString();
  await kafka.write('value', 'new');
  const options = `--topics 'key|value|read|settings' --since ${since} --groups absent --ignore-settings 'min.*'`;
  const lines = await guide.run(`${guide.block('compare kafka=')} ${options}`, 1);
  const subjects = lines.flatMap((line) => /^(?:topic|partition|group) [^:]+/.exec(line) ?? []);
  expect(subjects).to.eql(['topic settings', 'group absent', 'partition value-0']);
}

async function writeDifficultRecords(cluster: Cluster): Promise<void> {
  for (const end of ['commit', 'abort', 'commit'] as const) await cluster.transact('orders', end, end);
  await cluster.commit('billing', 'orders');
  await cluster.write('orders', { partition: 2, key: 'gone', value: null, headers: { trace: '1' } });
  // The second record fits into the topic only when it is compressed.
  await cluster.write('scans', { value: randomBytes(2_000_000) }, 'x'.repeat(6_000_000));
}

/** Runs Kafka Streams for one more word, which shows whether its state and its offsets have moved with it. */
async function countWord(guide: Guide, cluster: Cluster, expected: number): Promise<void> {
  await cluster.write('words', 'word', `last-${expected}`);
  const streams = `java -cp 'libs/*' "$TIDEMARK"/test/migration/Count.java ${cluster.plain} state 2`;
  expect(await guide.run(`rm -rf state && ${streams}`)).to.eql([`word=${expected}`, `last-${expected}=1`]);
}

async function untilCaughtUp(guide: Guide, compare: string): Promise<void> {
  await until(async () => {
    const { code, lines } = await guide.start(compare).outcome;
    expect(code, 'exit code of the comparison (see commands.log)').to.be.oneOf([0, 1]);
    const behind = lines.filter((line) => /^(partition|group|topic \S+ missing) /.test(line));
    for (const line of behind) progress(`  ${line}`);
    return behind.length === 0;
  }, MAX_WAIT_MS);
}
