import { expect } from 'chai';
import type { AppendResult, PartitionLog } from '@tidemark/log';
import { append, at, batchOf, concat, openLogManager, openLog, smallSegments } from './scenario.ts';

const outcome = (result: AppendResult): string =>
  result.ok ? `${result.duplicate ? 'again ' : ''}${result.baseOffset}-${result.lastOffset}` : result.error;

describe('batches with scheduled records', () => {
  it('are recognized if the producer repeats them, although the leader has added control batches', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    const own = { producerId: 9, producerEpoch: 0 };
    const control = batchOf({ isControl: true });
    const mixed = (): Uint8Array =>
      concat([control, batchOf({ ...own, baseSequence: 0, records: 3 }), control]);
    expect(outcome(append(log, mixed()))).to.equal('0-4');
    expect(outcome(append(log, mixed()))).to.equal('again 1-3');
    const hidden = (): Uint8Array => batchOf({ ...own, baseSequence: 3, isControl: true });
    expect(outcome(append(log, hidden()))).to.equal('5-5');
    expect(outcome(append(log, hidden()))).to.equal('again 5-5');
    expect(outcome(append(log, batchOf({ ...own, baseSequence: 4 })))).to.equal('6-6');
    await world.logManager.close();
  });

  it('are found by their offsets after a restart and a truncation', async () => {
    const world = await openLogManager();
    const log = await openLog(world, smallSegments);
    const plain = (): AppendResult => append(log, batchOf({ valueBytes: 300 }));
    expect(log.producers.scheduledFrom(at(0))).to.equal(undefined);
    // Without a producer ID, as from producers with enable.idempotence=false.
    const scheduled = (): AppendResult => append(log, batchOf({ isControl: true }));
    for (const add of [plain, scheduled, plain, plain, scheduled, plain]) add();
    await log.flush();
    const found = (in_: PartitionLog): unknown =>
      [0, 2, 5].map((offset) => in_.producers.scheduledFrom(at(offset)));
    expect(found(log)).to.deep.equal([1, 4, undefined]);
    await world.logManager.close();
    const again = await openLogManager(world.disk);
    const reopened = await openLog(again, smallSegments);
    expect(found(reopened)).to.deep.equal([1, 4, undefined]);
    expect(reopened.producers.all).to.deep.equal([]);
    await reopened.truncateTo(at(4));
    expect(found(reopened)).to.deep.equal([1, undefined, undefined]);
    await again.logManager.close();
  });

  it('are searched from the first offset if there were more than the log remembers', async () => {
    const world = await openLogManager();
    const log = await openLog(world);
    for (let count = 0; count < 9; count++) {
      append(log, batchOf());
      append(log, batchOf({ isControl: true }));
      await log.flush();
    }
    expect([0, 3, 16, 18].map((offset) => log.producers.scheduledFrom(at(offset)))).to.deep.equal([
      0,
      3,
      17,
      undefined,
    ]);
    await world.logManager.close();
  });
});
