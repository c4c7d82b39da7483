import { expect } from 'chai';
import { BatchBuilder, compressionTypes, type CompressionType } from '@tidemark/record';
import { SimBatchWorker, SimClock, simCodecs as codecs, SimPrng } from '@tidemark/simulation';
import { cleanAll, openCompacted, recordsOf, rollOver } from './compaction-scenario.ts';
import { append, readAll } from './scenario.ts';

/** Cleans batches that lose all, some and none of their records, before and after the delete horizon. */
async function cleaned(
  compression: CompressionType,
  records: number,
  inlineBytes?: number,
  dedupeBufferBytes = 1 << 20,
) {
  const clock = new SimClock();
  const batchWorker = inlineBytes === undefined ? undefined : new SimBatchWorker(clock, inlineBytes);
  const world = await openCompacted(
    undefined,
    { segmentBytes: 80 * records },
    { clock, codecs, batchWorker, cleaner: { dedupeBufferBytes, ioBytesPerSecond: Infinity } },
  );
  const prng = new SimPrng(1);
  for (const kind of ['replaced', 'replaced', 'random', 'random', 'deleted', 'unique']) {
    const builder = new BatchBuilder({ capacityBytes: 256 });
    for (let index = 0; index < records; index++) {
      const key = Buffer.from(`${kind}-${kind === 'random' ? prng.below(records) : index}`);
      builder.append(1_000 + index, key, kind === 'deleted' && index > 1 ? null : new Uint8Array(50));
    }
    const result = append(world.log, builder.build({ compression, codecs }).slice());
    if (!result.ok) throw new Error(result.message);
    await result.written;
  }
  let pauses = 0;
  const setTimer = clock.setTimer.bind(clock);
  clock.setTimer = (delayMs, callback) => {
    if (delayMs === 0) pauses += 1;
    return setTimer(delayMs, callback);
  };
  const states = [];
  let spilledBytes = 0;
  for (const nowMs of [10_000, 20_000]) {
    await rollOver(world.log);
    const [report] = await clock.settle(cleanAll(world, nowMs));
    expect(report).include({ type: 'cleaned', isComplete: true });
    if (report?.type === 'cleaned') spilledBytes += report.spilledBytes;
    states.push(await readAll(world.log), await recordsOf(world.log, codecs));
  }
  await world.logManager.close();
  return { states, spilledBytes, pauses, tasks: batchWorker?.taskCount };
}

describe('compaction with a batch worker @extended', () => {
  for (const compression of compressionTypes) {
    it(`writes the same batches, and pauses within large ones (${compression})`, async () => {
      const { states, pauses, tasks } = await cleaned(compression, 600, 4_096);
      expect(states).deep.equal((await cleaned(compression, 600)).states);
      expect(tasks).above(12);
      expect(pauses).above(tasks!);
    });
  }

  it('writes the same batches if one of them has more keys than fit into memory', async () => {
    const { states, spilledBytes } = await cleaned('none', 600, 4_096, 8_192);
    expect(states).deep.equal((await cleaned('none', 600)).states);
    expect(spilledBytes).above(0);
  });

  it('handles small batches itself, and pauses between them', async () => {
    const { states, pauses, tasks } = await cleaned('lz4', 14, 4_096);
    expect(states).deep.equal((await cleaned('lz4', 14)).states);
    expect(tasks).equal(0);
    expect(pauses).above(0);
  });
});
