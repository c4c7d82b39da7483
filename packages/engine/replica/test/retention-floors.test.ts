// No replica removes a record that a holder on the leader needs.

import { expect } from 'chai';
import type { BrokerId, NodeId, Offset } from '@tidemark/core';
import type { PeerResponse, PeerRequestHandler } from '@tidemark/quorum';
import type { CallContext } from '../src/calls/index.ts';
import { ReplicaCluster } from './replica-cluster.ts';
import { at } from './replica-node.ts';

const BROKERS = [1, 2, 3];
const BY_TIME = { 'segment.ms': '500', 'retention.ms': '1000' };
const BY_SIZE = { 'segment.ms': '500', 'retention.bytes': '1' };
const COMPACTED = { 'segment.ms': '500', 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01' };

describe('the retention floor', () => {
  let cluster: ReplicaCluster;
  /** Only the leader knows it. */
  let needed: number;
  afterEach(() => cluster.close());

  /** The log has three values of `ann`, each in its own segment. The holder needs the second one. */
  async function start(configs: Record<string, string>): Promise<void> {
    cluster = await ReplicaCluster.start({ purgeWaitMs: 0, configs });
    needed = 1;
    const handlers = new Map<number, PeerRequestHandler>();
    for (const id of BROKERS) {
      const { floors } = cluster.node(id).replicas;
      floors.add({ name: 'unfinished work', neededFrom: ({ isLeader }, from) => (isLeader ? needed : from) });
      const requests: CallContext['requests'] = {
        serve: (_kind, handler) => void handlers.set(id, handler),
        call: async (to, _kind, body): Promise<PeerResponse> => {
          return { ok: true, body: await handlers.get(to)!(id as NodeId, body, { deadlineMs: 0 }) };
        },
      };
      floors.connect({
        self: id as BrokerId,
        clock: cluster.clock,
        requests,
        image: () => cluster.node(id).image,
      });
    }
    for (const value of ['1', '2', '3']) {
      await cluster.write('ann', value);
      await cluster.clock.advance(600);
    }
    await cluster.work(5);
  }

  const values = async (): Promise<readonly string[]> => {
    const all: string[] = [];
    for (const id of BROKERS) all.push((await cluster.records(id)).join().replaceAll('ann=', ''));
    return all;
  };

  for (const [name, configs] of [
    ['time', BY_TIME],
    ['size', BY_SIZE],
  ] as const) {
    it(`stops retention by ${name} on every replica, also after a change of leader`, async () => {
      await start(configs);
      expect(await values()).to.deep.equal(['2,3', '2,3', '2,3']);
      cluster.alter({ leader: 2 });
      await cluster.work(3);
      expect(await values()).to.deep.equal(['2,3', '2,3', '2,3']);
      needed = Infinity;
      await cluster.work(3);
      expect(await values()).to.deep.equal(['', '', '']);
    });
  }

  it('stops compaction on every replica, until the leader reports a higher floor', async () => {
    await start(COMPACTED);
    expect(await values()).to.deep.equal(['1,2,3', '1,2,3', '1,2,3']);
    needed = Infinity;
    await cluster.work(5);
    expect(await values()).to.deep.equal(['3', '3', '3']);
  });

  it('lets DeleteRecords wait briefly, and then fail with the offset and the holder', async () => {
    await start({});
    const deleteBefore = (offset: number) =>
      cluster
        .node(1)
        .replicas.deleteRecords([{ address: at('table'), beforeOffset: offset as Offset }], 5_000);
    const [rejected] = await cluster.clock.settle(deleteBefore(2));
    expect(rejected!.failure?.error).to.equal('OFFSET_NOT_AVAILABLE');
    expect(rejected!.failure?.message).to.contain('from offset 1 on, table-0 has unfinished work');
    expect(await values()).to.deep.equal(['1,2,3', '1,2,3', '1,2,3']);
    const waiting = deleteBefore(2);
    await cluster.clock.advance(100);
    needed = 2;
    expect((await cluster.clock.settle(waiting))[0]).to.include({ logStartOffset: 2 });
  });
});
