// Tombstones and transaction markers stay until every replica has them. A replica that has missed one copies
// the partition again.

import { expect } from 'chai';
import { NO_LIMIT } from '@tidemark/config';
import type { Offset } from '@tidemark/core';
import { SimDisk } from '@tidemark/simulation';
import { ReplicaCluster } from '../../replica/test/replica-cluster.ts';
import { at } from '../../replica/test/replica-node.ts';

const COMPACTED = {
  'cleanup.policy': 'compact',
  'segment.ms': '500',
  'min.cleanable.dirty.ratio': '0.01',
  'delete.retention.ms': '1000',
  'min.insync.replicas': '1',
  'leader.replication.throttled.replicas': '*',
};
/** Long enough for three cleanings and `delete.retention.ms`, in seconds. */
const LONG = 8;
const IN_TRANSACTION = { isTransactional: true };

describe('a compacted partition with a replica that is behind', () => {
  let cluster: ReplicaCluster;
  afterEach(() => cluster.close());

  async function start(purgeWaitMs: number, configs: Record<string, string> = {}): Promise<void> {
    cluster = await ReplicaCluster.start({ purgeWaitMs, configs: { ...COMPACTED, ...configs } });
    await cluster.write('ann', '1');
    await cluster.write('bob', '2');
  }

  /** Broker 3 has the value of `ann` and an aborted record, but neither the tombstone nor the marker. */
  async function missEnds(): Promise<void> {
    await cluster.write('bob', 'aborted', IN_TRANSACTION);
    await cluster.stop(3);
    await cluster.end('abort');
    await cluster.write('ann', null);
    await cluster.write('cy', '3', IN_TRANSACTION);
    await cluster.end('commit');
    await cluster.work(LONG);
  }

  async function returns(id: number): Promise<void> {
    await cluster.start(id);
    await cluster.inSync(id);
  }

  it('keeps tombstones and markers on leader and followers, and removes them when the replica has them @extended', async () => {
    await start(NO_LIMIT);
    await missEnds();
    for (const id of [1, 2]) {
      expect(await cluster.records(id)).to.deep.equal(['bob=2', 'ann=null', 'cy=3']);
      expect(cluster.replica(id).localLog.purgeCount).to.equal(0);
      expect(cluster.replica(id).localLog.delayedPurges, 'a tombstone and a marker').to.equal(2);
    }
    await returns(3);
    await cluster.work(LONG);
    expect(cluster.replica(1).localLog.delayedPurges).to.equal(0);
    for (const id of [1, 2, 3]) expect(await cluster.records(id)).to.deep.equal(['bob=2', 'cy=3']);
    expect(cluster.copies(3)).to.equal(0);
  });

  it('continues at its position after a change of the leader', async () => {
    await start(NO_LIMIT);
    await missEnds();
    cluster.alter({ leader: 2 });
    await returns(3);
    await cluster.work(LONG);
    expect(await cluster.records(3)).to.deep.equal(['bob=2', 'cy=3']);
    expect(cluster.copies(3)).to.equal(0);
  });

  it('gives readers delete.retention.ms for a tombstone that it has copied after its delete horizon @extended', async () => {
    await start(NO_LIMIT, { 'delete.retention.ms': '6000' });
    await missEnds();
    await cluster.work(LONG);
    await returns(3);
    await cluster.work(3);
    expect(await cluster.records(1)).to.deep.equal(['bob=2', 'cy=3']);
    expect(await cluster.records(3)).to.deep.equal(['bob=2', 'ann=null', 'cy=3']);
  });

  describe('for longer than the cleaner waits for it', () => {
    beforeEach(async () => {
      await start(1_000);
      await missEnds();
      expect(await cluster.records(1)).to.deep.equal(['bob=2', 'cy=3']);
    });

    async function expectCopy(): Promise<void> {
      await returns(3);
      expect(await cluster.records(3)).to.deep.equal(['bob=2', 'cy=3']);
      expect(cluster.copies(3)).to.equal(1);
    }

    it('copies the partition again', expectCopy);

    it('copies it again from a leader that has restarted since', async () => {
      await cluster.stop(2);
      await returns(2);
      cluster.alter({ leader: 2 });
      await expectCopy();
      expect(cluster.copies(2)).to.equal(0);
    });

    it('copies it again from a leader that has only copied the gaps', async () => {
      cluster.alter({ replicas: [1, 2, 3, 4] });
      await cluster.inSync(4);
      cluster.alter({ leader: 4 });
      await expectCopy();
      expect(cluster.copies(4)).to.equal(0);
    });
  });

  it('copies the partition again after its disk was restored from an old copy', async () => {
    await start(NO_LIMIT);
    await cluster.stop(3);
    const node = cluster.node(3);
    const old = node.disk;
    node.disk = new SimDisk({ clock: cluster.clock });
    await returns(3);
    await cluster.write('ann', null);
    await cluster.work(LONG);
    await cluster.stop(3);
    node.disk = old;
    await returns(3);
    expect(await cluster.records(3)).to.deep.equal(['bob=2']);
  });

  /** Broker 4 gets the first records, and then nothing for a long time. */
  async function copySlowly({ isFenced }: { readonly isFenced: boolean }): Promise<void> {
    await start(0);
    await cluster.write('bob', 'aborted', IN_TRANSACTION);
    for (let key = 0; key < 30; key++) await cluster.write('filler', `${key}`);
    cluster.applyThrottle(20);
    cluster.alter({ replicas: [1, 2, 3, 4] });
    await cluster.clock.advance(100);
    while (cluster.replica(4).log.logEndOffset < 3) {
      await cluster.clock.advance(100);
    }
    cluster.fence(4, isFenced);
    await cluster.end('abort');
    await cluster.write('ann', null);
    await cluster.write('cy', '3', IN_TRANSACTION);
    await cluster.end('commit');
    await cluster.work(LONG);
    expect(cluster.image.isr).not.to.include(4);
    cluster.fence(4, false);
    cluster.applyThrottle(Infinity);
    await cluster.inSync(4);
    await cluster.work(LONG);
    expect(await cluster.records(4)).to.deep.equal(['bob=2', 'cy=3']);
  }

  it('finishes a throttled copy that outlasts all retention times, without starting again @extended', async () => {
    await copySlowly({ isFenced: false });
    expect(cluster.copies(4)).to.equal(0);
  });

  it('starts a copy again if the leader has purged records while the broker was fenced @extended', async () => {
    await copySlowly({ isFenced: true });
    expect(cluster.copies(4)).to.equal(1);
  });

  it('copies the partition again if an unclean election loses records that it has compacted', async () => {
    await start(NO_LIMIT);
    await cluster.stop(3);
    await cluster.write('ann', 'lost');
    await cluster.work(LONG);
    await cluster.start(3);
    cluster.alter({ leader: 3, isr: [3] });
    await cluster.work(1);
    await cluster.inSync(1);
    expect(await cluster.records(1)).to.deep.equal(['ann=1', 'bob=2']);
  });

  it('drops uncommitted records although the leader knows their successors only as a gap', async () => {
    await start(NO_LIMIT);
    // Only broker 1 gets this record.
    await cluster.stop(2);
    await cluster.stop(3);
    cluster.alter({ isr: [1, 2] });
    await cluster.write('ann', 'uncommitted');
    await cluster.stop(1);
    await cluster.start(2);
    cluster.alter({ leader: 2, isr: [2] });
    await cluster.write('cy', 'replaced');
    await cluster.write('cy', '3');
    await cluster.write('filler', 'so that no gap follows');
    await cluster.clock.advance(LONG * 1_000);
    await returns(3);
    cluster.alter({ leader: 3 });
    await returns(1);
    expect(await cluster.records(1)).to.deep.equal(['ann=1', 'bob=2', 'cy=3']);
  });

  it('forgets an open transaction whose records are deleted and whose marker it has missed', async () => {
    await start(0, { 'cleanup.policy': 'compact,delete' });
    await cluster.write('bob', 'aborted', IN_TRANSACTION);
    const deleting = cluster
      .node(1)
      .replicas.deleteRecords([{ address: at('table'), beforeOffset: 3 as Offset }], 1_000);
    expect((await cluster.clock.settle(deleting))[0]!.failure).to.equal(undefined);
    await cluster.stop(3);
    await cluster.end('abort');
    await cluster.write('cy', '3');
    // Otherwise, an empty batch would stay in place of the marker, for the epoch of the producer.
    for (const id of [1, 2]) {
      const { localLog: log } = cluster.replica(id);
      log.updateConfig({ ...log.config, producerIdExpirationMs: 1 });
    }
    await cluster.work(LONG);
    await returns(3);
    expect(await cluster.records(3)).to.deep.equal(['cy=3']);
  });

  it('rejects DeleteRecords unless the cleanup policy includes delete', async () => {
    await start(NO_LIMIT);
    const deleting = cluster
      .node(1)
      .replicas.deleteRecords([{ address: at('table'), beforeOffset: undefined }], 1_000);
    expect((await cluster.clock.settle(deleting))[0]!.failure?.error).to.equal('POLICY_VIOLATION');
    expect(await cluster.records(1)).to.deep.equal(['ann=1', 'bob=2']);
  });
});
