import { expect } from 'chai';
import fc from 'fast-check';
import type { ProducerId } from '@tidemark/core';
import { defaultLogConfig, type PartitionLog } from '@tidemark/log';
import { SimPrng } from '@tidemark/simulation';
import { ForgottenProducers, MAX_ID_RANGES } from '../src/producer/forgotten-producers.ts';
import { encodeProducerSnapshot } from '../src/producer/producer-snapshot.ts';
import { ALWAYS_CHECKPOINT, append, at, batchOf, NAME, openLogManager, openLog } from './scenario.ts';

const forgottenOf = (log: PartitionLog, ...ids: number[]): number[] =>
  ids.filter((id) => log.producers.mayHaveForgotten(id as ProducerId));
const write = (log: PartitionLog, producerId: number): unknown =>
  append(log, batchOf({ producerId, producerEpoch: 0, baseSequence: 0 }));

describe('the forgotten producers of a log', () => {
  it('contain every ID that was added, in a limited number of ranges', () => {
    fc.assert(
      fc.property(fc.array(fc.nat(2_000), { maxLength: 300, size: 'max' }), (ids) => {
        const forgotten = new ForgottenProducers();
        for (const id of ids) forgotten.add(id);
        forgotten.add(10_000);
        expect(ids.filter((id) => !forgotten.has(id))).deep.equal([]);
        expect(forgotten.ranges!.length).at.most(MAX_ID_RANGES);
        expect([forgotten.has(5_000), forgotten.has(10_001)]).deep.equal([false, false]);
      }),
    );
  });

  it('are the evicted ones, also after a crash and on a replica that starts after their records', async () => {
    const world = await openLogManager(undefined, { ...ALWAYS_CHECKPOINT, maxProducerIds: 2 });
    const log = await openLog(world);
    for (const id of [1, 3, 5]) write(log, id);
    await log.checkpoint();
    write(log, 7);
    await log.flush();
    const crashed = await openLogManager(world.disk.crash('nothing', new SimPrng(1)), { maxProducerIds: 2 });
    const recovered = await openLog(crashed);
    expect(forgottenOf(recovered, 1, 2, 3, 4, 8)).deep.equal([1, 3]);
    await recovered.deleteRecordsBefore(at(4));
    const other = await openLogManager();
    const copy = await openLog(other);
    await copy.truncateFullyAndStartAt(at(4), { producers: recovered.producers.snapshotAtStart() });
    expect(forgottenOf(copy, 1, 2, 3, 4, 8)).deep.equal([1, 3]);
    await Promise.all([crashed.logManager.close(), other.logManager.close()]);
  });

  const losses: Record<string, (log: PartitionLog) => unknown> = {
    'starts later': (log) => log.truncateFullyAndStartAt(at(5)),
    'copies a compacted log': (log) =>
      append(log, batchOf({ baseOffset: 5, leaderEpoch: 1 }), { origin: 'follower' }),
  };
  for (const [name, lose] of Object.entries(losses)) {
    it(`are all earlier producers if the replica ${name}`, async () => {
      const world = await openLogManager();
      await lose(await openLog(world));
      await world.logManager.close();
      const again = await openLogManager(world.disk);
      const log = await openLog(again);
      expect(forgottenOf(log, 0, 999, 1_000)).deep.equal([0, 999, 1_000]);
      log.producers.boundForgotten(1_000 as ProducerId);
      log.producers.boundForgotten(2_000 as ProducerId);
      expect(forgottenOf(log, 0, 999, 1_000)).deep.equal([0, 999]);
      await again.logManager.close();
    });
  }

  it('are all producers if Kafka has written the snapshot', async () => {
    const world = await openLogManager(undefined, ALWAYS_CHECKPOINT);
    write(await openLog(world), 1);
    await world.logManager.close();
    const path = `data/${NAME}/00000000000000000001.snapshot`;
    await world.disk.removeFile(path);
    const file = await world.disk.open(path, 'create');
    await file.write([encodeProducerSnapshot({ entries: [], forgotten: undefined })], 0);
    await file.close();
    const again = await openLogManager(world.disk);
    const log = await openLog(again, defaultLogConfig);
    expect([log.producers.all.length, forgottenOf(log, 1)]).deep.equal([0, [1]]);
    await again.logManager.close();
  });
});
