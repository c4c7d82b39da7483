// What the log does so that a new leader can rebuild the record IDs of their window.
import { expect } from 'chai';
import { BatchBuilder, recordIdStamp, type CompressionType } from '@tidemark/record';
import { SimBatchWorker, SimClock, simCodecs as codecs } from '@tidemark/simulation';
import { cleanAll, openCompacted, put, recordsOf, rollOver } from './compaction-scenario.ts';
import { append, at } from './scenario.ts';

describe('a log with record IDs', () => {
  async function checkCompaction(compression: CompressionType, inlineBytes = 4_096): Promise<void> {
    const clock = new SimClock();
    const batchWorker = new SimBatchWorker(clock, inlineBytes);
    const world = await openCompacted(undefined, { recordIdWindowMs: 5_000 }, { clock, codecs, batchWorker });
    const { log } = world;
    const nowMs = clock.wallMs();
    const values = async () =>
      (await recordsOf(log, codecs))
        .filter(({ key }) => key === 'a')
        .map(({ value }) => value)
        .join();
    for (const value of ['1', '2']) await put(log, [['a', value]]);
    const builder = new BatchBuilder({ capacityBytes: 256 });
    builder.append(0, Buffer.from('a'), Buffer.from('3'), [
      recordIdStamp('topic-id', nowMs)(Buffer.from('x')),
    ]);
    expect(append(log, builder.build({ compression, codecs }))).to.include({ ok: true });
    await put(log, [['a', '4']]);
    await rollOver(log);
    expect(await clock.settle(cleanAll(world, nowMs + 4_999))).to.have.length.at.most(2);
    expect(await values()).to.equal('2,3,4');
    await clock.settle(cleanAll(world, nowMs + 5_000));
    expect(await values()).to.equal('4');
    await world.logManager.close();
  }

  it('compacts up to the first one, and the rest after the window, whatever its timestamp', () =>
    checkCompaction('none'));

  it('finds one in a compressed batch', () => checkCompaction('lz4'));

  it('finds one in a compressed batch that is too large for the event loop', () =>
    checkCompaction('lz4', 16));

  it('finds what was written recently, also at offsets that a truncation has freed', async () => {
    const { log, clock, logManager } = await openCompacted();
    const recentFrom = () => log.firstOffsetWrittenSince(clock.wallMs() - 90_000);
    for (const value of ['1', '2', '3', '4']) {
      await clock.advance(60_000);
      await put(log, [['a', value]], { timestampMs: 0 });
    }
    expect(recentFrom()).to.equal(2);
    await log.truncateTo(at(1));
    await put(log, [['a', '5']], { timestampMs: 0 });
    expect(recentFrom()).to.equal(1);
    await clock.advance(100_000);
    expect(recentFrom()).to.equal(log.logEndOffset);
    await logManager.close();
  });
});
