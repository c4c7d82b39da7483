// Recovery of a quorum that has lost its majority, and the return of nodes of the old quorum.

import { expect } from 'chai';
import { checkImageInvariants } from '@tidemark/controller';
import { topicIdFromBytes } from '@tidemark/core';
import {
  planRecovery,
  readMetadataCopy,
  storeRecovery,
  storeRejoin,
  type MetadataCopy,
  type RecoveryPlan,
} from '@tidemark/quorum';
import { outcome, QuorumGroup, TIMEOUT_MS } from './quorum-group.ts';

const NOW_MS = Date.UTC(2030, 0, 1);

/** Kills the node and returns its copy. */
async function copyOf(group: QuorumGroup, id: number): Promise<MetadataCopy> {
  await group.clock.advance(500);
  const copy = await group.clock.settle(readMetadataCopy(group.key(id), group.store(id), group.log(id)));
  group.kill(id);
  return copy;
}

async function recover(
  group: QuorumGroup,
  own: MetadataCopy,
  others: readonly MetadataCopy[] = [],
  atMs = NOW_MS,
): Promise<RecoveryPlan> {
  const plan = planRecovery(own, others, topicIdFromBytes(group.prng.bytes(16)), atMs);
  if (!plan.ok) throw new Error(plan.message);
  await group.clock.settle(storeRecovery(group.stoppedStore(own.replica.nodeId), plan));
  return plan;
}

const start = (group: QuorumGroup, ...ids: number[]) =>
  group.clock.settle(Promise.all(ids.map((id) => group.start(id))));

/** Node 1 is stopped and has the topic `early`. Nodes 2 and 3 are stopped and also have `late`. */
async function diverged(): Promise<{ group: QuorumGroup; own: MetadataCopy }> {
  const group = await QuorumGroup.withBroker({ voters: 3 });
  await group.createTopic(1, 'early');
  await group.register(2);
  const own = await copyOf(group, 1);
  await group.clock.advance(4_000);
  expect(outcome(await group.createTopic(2, 'late'))).to.equal('ok');
  await group.same();
  return { group, own };
}

describe('the recovery of a quorum', () => {
  it('continues from the best copy, even that of a broker, and reuses no epoch or producer id', async () => {
    const { group, own } = await diverged();
    await start(group, 4);
    await group.same();
    const broker = await copyOf(group, 4);
    for (const id of [2, 3]) {
      group.kill(id);
      group.wipe(id);
    }
    const plan = await recover(group, own, [broker]);
    expect([plan.source.replica.nodeId, plan.lostVoters, plan.unseenBrokers]).to.deep.equal([4, [2, 3], [2]]);
    expect(checkImageInvariants(plan.image, broker.image)).to.deep.equal([]);
    const epochs = ({ image }: Pick<MetadataCopy, 'image'>) =>
      image.topicByName('late')!.partitions[0]!.leaderEpoch;
    expect(epochs(plan) - epochs(broker)).to.be.at.least(100_000);
    expect(plan.image.nextProducerId).to.be.at.least(1e10);

    await start(group, 1, 2, 3, 4);
    await group.leader();
    await group.same();
    for (const id of [2, 3]) {
      const voter = { ...group.key(id), endpoint: { host: `node-${id}`, port: 9291 } };
      const added = await group.clock.settle(group.node(4).changeVoters({ type: 'add', voter }, TIMEOUT_MS));
      expect(outcome(added)).to.equal('ok');
    }
    await group.register(2, 2);
    group.crash(1, 'nothing');
    await group.clock.advance(4_000);
    expect(outcome(await group.createTopic(4, 'new'))).to.equal('ok');
    await group.same();
    expect(group.topics(3)).to.deep.equal(['early', 'late', 'new']);
    expect(group.node(3).image.broker(2)!.epoch).to.be.above(1e9);
    expect(group.fatal).to.deep.equal([]);
  });

  it('is rejected if the copies are a majority', async () => {
    const { group, own } = await diverged();
    const plan = planRecovery(own, [await copyOf(group, 2)], group.key(1).directoryId, NOW_MS);
    expect(plan).to.have.property('message').that.contains('Start these nodes instead');
  });

  it('stops an old majority with newer metadata for good, until an operator lets it rejoin', async () => {
    const { group, own } = await diverged();
    await recover(group, own);
    await start(group, 1);
    await group.until(() => group.fatal.length === 2);
    for (const cause of group.fatal.splice(0)) expect(String(cause)).to.contain('tidemark quorum rejoin');
    expect([group.topics(1), group.topics(2)]).to.deep.equal([['early'], ['early', 'late']]);
    for (const id of [1, 2, 3]) group.kill(id);
    expect(await start(group, 2).catch(String)).to.contain('tidemark quorum rejoin');
    group.kill(2);

    await group.clock.settle(storeRejoin(group.stoppedStore(2)));
    await start(group, 1, 2);
    await group.leader();
    await group.same();
    expect([group.topics(2), group.node(2).quorum.role]).to.deep.equal([['early'], 'observer']);
    expect(group.fatal).to.deep.equal([]);
  });

  it('keeps old voters that have learned of it from electing one of them', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    await group.same();
    for (const id of [2, 3]) group.kill(id);
    await recover(group, await copyOf(group, 1));
    await start(group, 1);
    await group.leader();
    await start(group, 2, 3);
    const { term } = group.node(1);
    while (group.node(2).term < term - 1 || group.node(3).term < term - 1) await group.clock.advance(0.1);
    group.pause(1);
    await group.clock.advance(100);
    for (const id of [2, 3]) group.kill(id);
    await start(group, 2, 3);
    await group.clock.advance(20_000);
    for (const id of [2, 3]) {
      expect(group.node(id).quorum).to.include({ role: 'observer', leader: undefined });
      expect(group.node(id).quorum.voters, 'it has no snapshot yet').to.have.length(3);
    }
    group.resume(1);
    await group.same();
    expect(group.fatal).to.deep.equal([]);
  });

  it('stops the earlier of two recoveries', async () => {
    const group = await QuorumGroup.withBroker({ voters: 5 });
    await group.createTopic(1, 'orders');
    for (const id of [3, 4, 5]) group.kill(id);
    const first = await recover(group, await copyOf(group, 1));
    const second = await recover(group, await copyOf(group, 2), [], NOW_MS + 60_000);
    expect(second.image.nextProducerId).to.be.above(first.image.nextProducerId + 1e6);
    await start(group, 1, 2);
    await group.clock.advance(20_000);
    expect(group.fatal).to.have.length(1);
    expect([group.node(1).isActive, group.node(2).isActive]).to.deep.equal([false, true]);
  });
});
