// Voters that return with an empty disk or at another address.

import type { NodeId } from '@tidemark/core';
import { findVoter, VACANT_DIRECTORY } from '@tidemark/raft';
import { expect } from 'chai';
import { outcome, QuorumGroup, TIMEOUT_MS, type StartOptions } from './quorum-group.ts';

async function replaceDisk(group: QuorumGroup, id: number, as?: StartOptions): Promise<void> {
  group.kill(id);
  group.wipe(id);
  await group.clock.settle(group.start(id, as));
}

function votes(group: QuorumGroup, id: number): boolean {
  const { quorum, missingVote } = group.node(id);
  return findVoter(quorum.voters, group.key(id)) !== undefined && missingVote === undefined;
}

/** Replaces the disk of a follower, and kills it as soon as the leader has vacated its vote. */
async function interruptReplacement(group: QuorumGroup): Promise<{ id: number; leader: number }> {
  const leader = await group.leader();
  const id = (await group.followers())[0]!;
  await replaceDisk(group, id);
  while (!leader.quorum.voters.some(({ directoryId }) => directoryId === VACANT_DIRECTORY)) {
    await group.clock.advance(0.5);
  }
  group.kill(id);
  await group.clock.advance(1_000);
  expect(leader.quorum.voters.map(({ directoryId }) => directoryId)).to.include(VACANT_DIRECTORY);
  return { id, leader: leader.self.nodeId };
}

const voterIds = (group: QuorumGroup, id: number): number[] =>
  group.node(id).quorum.voters.map(({ nodeId }) => nodeId);

describe('a voter with an empty disk', () => {
  for (const voters of [3, 5]) {
    it(`regains its vote, so that all ${voters} disks can be replaced in turn`, async () => {
      const group = await QuorumGroup.withBroker({ voters });
      await group.createTopic(1, 'kept');
      for (let id = 1; id <= voters; id++) {
        await replaceDisk(group, id);
        await group.until(() => votes(group, id));
      }
      await group.leader();
      await group.same();
      expect(group.topics(1)).to.deep.equal(['kept']);
      expect(group.node(1).quorum.voters).to.have.length(voters);
      expect(group.fatal).to.deep.equal([]);
    });
  }

  it('regains its vote together with a second one of five', async () => {
    const group = await QuorumGroup.withBroker({ voters: 5 });
    await replaceDisk(group, 1);
    await replaceDisk(group, 2);
    await group.until(() => votes(group, 1) && votes(group, 2));
  });

  it('regains its vote from another leader, even after losing the next disk halfway', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    const { id, leader } = await interruptReplacement(group);
    group.crash(leader, 'nothing');
    group.wipe(id);
    await group.clock.settle(Promise.all([group.start(leader), group.start(id)]));
    await group.until(() => votes(group, id));
    expect(group.fatal).to.deep.equal([]);
  });

  it('stays an observer if an operator removes the voter halfway', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    const { id, leader } = await interruptReplacement(group);
    const remove = (nodeId: number) => {
      const replica = group.node(leader).quorum.voters.find((voter) => voter.nodeId === nodeId)!;
      return group.clock.settle(group.node(leader).changeVoters({ type: 'remove', replica }, TIMEOUT_MS));
    };
    expect(outcome(await remove(leader)), 'no majority would remain').to.equal('INVALID_REQUEST');
    expect(outcome(await remove(id))).to.equal('ok');
    await group.clock.settle(group.start(id));
    await group.clock.advance(10_000);
    expect(voterIds(group, leader)).not.to.include(id);
    expect([group.node(id).quorum.role, group.node(id).missingVote]).to.deep.equal(['observer', undefined]);
  });

  it('does not claim the vote without the controller role', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    const old = group.key(3);
    await replaceDisk(group, 3, { isController: false });
    await group.clock.advance(10_000);
    expect(findVoter(group.node(3).quorum.voters, old)).not.to.equal(undefined);
  });

  it('restores the vote if the old disk returns in its place', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    const [old, disk, store] = [group.key(3), group.disk(3), group.store(3)];
    await replaceDisk(group, 3);
    await group.until(() => votes(group, 3));
    await group.createTopic(1, 'meanwhile');
    group.kill(3);
    group.replaceDisks(3, disk, store, old.directoryId);
    await group.clock.settle(group.start(3));
    await group.until(() => group.topics(3).length === 1 && votes(group, 3));
    expect(group.fatal).to.deep.equal([]);
  });
});

describe('a voter at a new address', () => {
  it('updates the voters, also for nodes that heard its previous address', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    await group.clock.settle(group.start(4, { isController: true }));
    await group.same();
    const voter = { ...group.key(4), endpoint: { host: 'node-4', port: 9291 } };
    await group.clock.settle(group.node(1).changeVoters({ type: 'add', voter }, TIMEOUT_MS));
    for (const id of [1, 2, 3, 4]) {
      await group.clock.settle(group.stop(id));
      await group.clock.settle(group.start(id, { isController: true, port: 7000 + id }));
    }
    const ports = (id: number) => group.node(id).quorum.voters.map(({ endpoint }) => endpoint.port);
    await group.until(() => [1, 2, 3, 4].every((id) => ports(id).join() === '7001,7002,7003,7004'));
    for (const id of [1, 2, 3]) expect(group.node(id).addressOf(4 as NodeId)?.port).to.equal(7004);
  });
});
