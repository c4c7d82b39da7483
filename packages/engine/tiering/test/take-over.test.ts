import { expect } from 'chai';
import type { RestoreRequest } from '../src/index.ts';
import { errorOf, restore, startBeside } from './restore-calls.ts';
import { CLEANUP_DELAY_MS, range, TIERED, TieredCluster, withRemoteRecords } from './tiered-cluster.ts';

const TAKE_OVER = { takeOver: true };
const SAVE = { topic: 'saved', finishUploads: true, configs: { 'retention.ms': '-1' } };

const accepting = (rejection: string): Partial<RestoreRequest> => ({
  ...TAKE_OVER,
  acceptedLosses: [/--accept-loss=(\w+)/.exec(rejection)![1]!],
});

/** Expects a rejection after which no segment is deleted, however much time passes. */
async function expectRejection(
  cluster: TieredCluster,
  request: Partial<RestoreRequest> = TAKE_OVER,
): Promise<string> {
  const segments = cluster.keys('test/').filter((key) => key.includes('/segments/'));
  const rejection = await errorOf(cluster, request);
  await cluster.clock.advance(3 * CLEANUP_DELAY_MS);
  expect(cluster.keys('/segments/')).to.include.members(segments);
  return rejection;
}

/** The source stores the segments of 10 to 199, and is lost before their manifest. */
async function lostDuringRound(): Promise<TieredCluster> {
  const source = await withRemoteRecords(10);
  const { bucket } = source.store;
  const before = new Map(source.keys('/').map((key) => [key, bucket.get(key)!]));
  await source.upload(10, 200);
  await source.stopNode(1);
  for (const key of source.keys('/')) if (!key.includes('/segments/')) bucket.delete(key);
  for (const [key, bytes] of before) bucket.put(key, bytes);
  return source;
}

describe('a take-over @extended', () => {
  it('names what the source has uploaded since the restore, lets it be saved, and keeps the new records', async () => {
    const source = await withRemoteRecords(10);
    const cluster = await startBeside(source);
    await restore(cluster);
    await cluster.upload(100, 110);
    await source.upload(10, 14);
    const first = await expectRejection(cluster);
    expect(first).to.include('that t does not use: partition 0: 10 to 13.');
    await source.upload(14, 16);
    await source.stopNode(1);
    const second = await expectRejection(cluster, accepting(first));
    expect(second).to.include('partition 0: 10 to 15.');

    expect((await restore(cluster, SAVE)).partitions[0]).to.include({ startOffset: 0, endOffset: 16 });
    expect(await expectRejection(cluster, accepting(second))).to.include('Topic saved also reads');
    await cluster.deleteTopic('saved');
    expect((await restore(cluster, accepting(second))).result).to.equal('taken-over');
    await cluster.clock.advance(3 * CLEANUP_DELAY_MS);
    expect(await cluster.consume()).to.deep.equal([...range(0, 10), ...range(100, 110)]);
    cluster.expectNoLeftovers();
  });

  it('names the segments of a round without a manifest, which a restore can finish', async () => {
    const cluster = await startBeside(await lostDuringRound());
    const planned = await restore(cluster, { validateOnly: true, finishUploads: true });
    expect(planned.warnings.join()).to.include('not restored: partition 0: 10 to 199.');
    expect(await expectRejection(cluster)).to.include('does not use: partition 0: 10 to 199.');
    expect((await restore(cluster, { ...TAKE_OVER, finishUploads: true })).warnings).to.deep.equal([]);
    await cluster.upload(200, 210);
    await cluster.clock.advance(3 * CLEANUP_DELAY_MS);
    expect(await cluster.consume()).to.deep.equal(range(0, 210));
    cluster.expectNoLeftovers();
  });

  it('does not finish a round beyond a damaged segment', async () => {
    const source = await lostDuringRound();
    const { bucket } = source.store;
    const key = source.keys('/segments/')[2]!;
    const bytes = bucket.get(key)!.map((byte, at) => (at === 80 ? byte ^ 1 : byte));
    bucket.delete(key);
    bucket.put(key, bytes);
    const { partitions, warnings } = await restore(await startBeside(source), { finishUploads: true });
    const endOffset = Number(/\.(\d+)-\d+$/.exec(key)![1]);
    expect(partitions[0]).to.include({ endOffset });
    expect(warnings.join()).to.include(`partition 0: ${endOffset} to 199.`);
  });

  it('finishes a round and uses the newest manifest although downloads are damaged in transit', async () => {
    const source = await lostDuringRound();
    source.store.inject({ garblesFirstReads: true });
    const cluster = await startBeside(source);
    const { partitions, warnings } = await restore(cluster, { finishUploads: true });
    expect(partitions[0]).to.include({ startOffset: 0, endOffset: 200, damage: '' });
    expect(warnings).to.deep.equal([]);
    expect(await cluster.consume()).to.deep.equal(range(0, 200));
    expect(cluster.leader.remoteLogs.readErrors.counts.damaged).to.equal(0);
  });

  it('names the segments of a partition that was added after the restore', async () => {
    const source = await withRemoteRecords(10);
    await source.stopNode(1);
    const { bucket } = source.store;
    const cluster = await startBeside(source);
    await restore(cluster);
    const [key] = source.keys('test/t/').filter((each) => each.includes('/segments/'));
    bucket.put(key!.replace('/0/', '/1/'), bucket.get(key!)!);
    expect(await expectRejection(cluster)).to.include('does not use: partition 1: 0 to 9.');
  });

  it('needs consent for a partition whose manifests are lost, although --allow-incomplete restores it empty', async () => {
    const source = await TieredCluster.start();
    await source.create(TIERED, { partitions: 2 });
    await source.upload(0, 10);
    await source.stopNode(1);
    for (const key of source.keys('/0/manifests/')) source.store.bucket.delete(key);
    const cluster = await startBeside(source);
    expect(await expectRejection(cluster, { ...TAKE_OVER, allowIncomplete: true })).to.include(
      'partition 0: 0 to 9.',
    );
    await restore(cluster, { ...TAKE_OVER, finishUploads: true });
    expect(await cluster.consume()).to.deep.equal(range(0, 10));
  });

  for (const configs of [{ 'retention.ms': '20000' }, { 'retention.bytes': '1' }] as Record<
    string,
    string
  >[]) {
    it(`names the records that have expired since the restore, with ${Object.keys(configs).join()}`, async () => {
      const source = await withRemoteRecords(10);
      await source.stopNode(1);
      const cluster = await startBeside(source);
      await restore(cluster, { configs });
      await cluster.clock.advance(20_000);
      await cluster.upload(10, 12);
      const rejection = await expectRejection(cluster);
      expect(rejection).to.include('or expire at once: partition 0: 0 to 9.');
      expect((await restore(cluster, { ...SAVE, validateOnly: true })).warnings).to.deep.equal([]);
      expect((await restore(cluster, accepting(rejection))).warnings.join()).to.include('Accepted loss');
    });
  }

  it('needs no consent for copies of restored records, or for those that the source had deleted', async () => {
    const source = await withRemoteRecords(200);
    const { bucket } = source.store;
    const [first, last] = [source.keys('/segments/')[0]!, source.keys('/segments/').at(-1)!];
    const deleted = bucket.get(first)!;
    await source.deleteRecords(100);
    await source.clock.advance(1_000);
    await source.stopNode(1);
    bucket.put(first, deleted);
    bucket.put(last.replace('.', 'x.'), bucket.get(last)!);
    expect(await restore(await startBeside(source), TAKE_OVER)).to.deep.include({
      result: 'restored',
      warnings: [],
    });
  });

  it('does not take a segment with restored offsets for a copy if the source had a conflict', async () => {
    const source = await withRemoteRecords(10);
    await source.stopNode(1);
    const { bucket } = source.store;
    const key = source.keys('/segments/')[0]!;
    bucket.put(key.replace('.', 'x.'), bucket.get(key)!);
    bucket.put(key.replace(/segments.*/, 'commits/conflict'), new Uint8Array(1));
    expect(await expectRejection(await startBeside(source))).to.include('does not use: partition 0: 0 to 9.');
  });

  it('needs consent after that of a topic with another name', async () => {
    const source = await withRemoteRecords(10);
    await source.stopNode(1);
    const first = await startBeside(source);
    await restore(first, { ...TAKE_OVER, topic: 'u' });
    await first.stopNode(1);
    const second = await startBeside(first, { 'cluster.id': 'third' });
    expect(await expectRejection(second)).to.include('has already taken over');
  });

  it('works for a detached topic, names the other history, and ends the conflict', async () => {
    const cluster = await withRemoteRecords(10);
    await cluster.stopNode(1);
    const rollBack = cluster.backUp(1);
    await cluster.startNode(1);
    await cluster.clock.advance(500);
    await cluster.upload(10, 14);
    await cluster.stopNode(1);
    rollBack();
    await cluster.startNode(1);
    await cluster.clock.advance(500);
    await cluster.upload(100, 106);
    await restore(cluster, { detach: true });
    await cluster.clock.advance(1_500);
    const rejection = await expectRejection(cluster);
    expect(rejection).to.include('does not use: partition 0: 10 to 13.');
    await restore(cluster, accepting(rejection));
    await cluster.clock.advance(3 * CLEANUP_DELAY_MS);
    expect(cluster.problems()).to.equal('');
    expect(await cluster.consume()).to.deep.equal([...range(0, 10), ...range(100, 106)]);
    cluster.expectNoLeftovers();
  });
});

describe('the restore of a queue @extended', () => {
  it('needs consent, because finished jobs can run again', async () => {
    const source = await withRemoteRecords(10);
    await source.alter({ 'share.retention.groups': 't' });
    await source.clock.advance(500);
    const cluster = await startBeside(source);
    expect(await errorOf(cluster)).to.include('up to 10 finished jobs again');
    expect((await restore(cluster, { allowRepeatedJobs: true })).result).to.equal('restored');
  });
});
