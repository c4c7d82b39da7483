// Metadata on a full disk: only persisted data is acknowledged, other nodes take over the leadership, and the
// node continues once there is space.

import type { Failure } from '@tidemark/core';
import { expect } from 'chai';
import { QuorumGroup } from './quorum-group.ts';

const errorOf = (response: object): string | undefined => (response as Partial<Failure>).error;

/** Fills the given disks. A log file can still use the rest of its last page, so a few small records fit. */
function fill(group: QuorumGroup, id: number, where: 'log' | 'store' | 'both'): void {
  if (where !== 'store') group.disk(id).capacityBytes = group.disk(id).usedBytes;
  if (where !== 'log') group.store(id).capacityBytes = 0;
}

function free(group: QuorumGroup, id: number): void {
  group.disk(id).capacityBytes = Infinity;
  group.store(id).capacityBytes = Infinity;
}

/** Creates more than one page of metadata. */
async function createTopics(group: QuorumGroup, id: number, prefix: string): Promise<void> {
  for (let at = 0; at < 40; at++) {
    expect(errorOf(await group.createTopic(id, `${prefix}-${at}-${'x'.repeat(150)}`))).to.equal(undefined);
  }
}

describe('a quorum with a full disk', () => {
  for (const where of ['log', 'store', 'both'] as const) {
    it(`continues without a follower whose disk is full (${where}), which catches up later`, async () => {
      const group = await QuorumGroup.withBroker({ voters: 3 });
      const [full, other] = await group.followers();
      fill(group, full!, where);
      await createTopics(group, other!, 'during');
      await group.clock.advance(5_000);
      expect(group.running, 'no node has stopped').to.have.length(3);
      free(group, full!);
      await createTopics(group, full!, 'after');
      await group.same();
      expect(group.topics(full!)).to.have.length(80);
      expect(group.fatal).to.deep.equal([]);
    });

    it(`elects another leader if the disk of the leader is full (${where})`, async () => {
      const group = await QuorumGroup.withBroker({ voters: 3 });
      const before = (await group.leader()).self.nodeId;
      fill(group, before, where);
      const other = before === 1 ? 2 : 1;
      for (let at = 0; at < 60; at++) await group.createTopic(other, `t${at}-${'x'.repeat(150)}`);
      await group.until(() => group.running.some(({ isActive, self }) => isActive && self.nodeId !== before));
      await createTopics(group, other, 'during');
      free(group, before);
      await group.same();
      expect(group.topics(before)).to.deep.equal(group.topics(other));
      expect(group.fatal).to.deep.equal([]);
    });
  }

  it('acknowledges nothing that the crash of a voter with a full disk could lose @extended', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    const [full, down] = await group.followers();
    fill(group, full!, 'both');
    await group.clock.settle(group.stop(down!));
    const leader = (await group.leader()).self.nodeId;
    const responses: (string | undefined)[] = [];
    for (let at = 0; at < 30; at++)
      responses.push(errorOf(await group.createTopic(leader, `t${at}-${'x'.repeat(200)}`)));
    const acknowledged = responses.filter((error) => error === undefined).length;
    expect(responses.at(-1), 'no majority has space').to.not.equal(undefined);
    group.crash(leader, 'all');
    group.crash(full!, 'nothing');
    for (const id of [full!, down!]) {
      free(group, id);
      await group.clock.settle(group.start(id));
    }
    await group.leader();
    await group.same();
    expect(group.topics(full!).length).to.be.at.least(acknowledged);
    expect(group.fatal).to.deep.equal([]);
  });

  it('rejects changes with a single voter, but serves reads, and continues once there is space', async () => {
    const group = await QuorumGroup.withBroker({ voters: 1 });
    await group.createTopic(1, 'before');
    fill(group, 1, 'both');
    const responses: (string | undefined)[] = [];
    for (let at = 0; at < 40; at++)
      responses.push(errorOf(await group.createTopic(1, `t${at}-${'x'.repeat(200)}`)));
    expect(responses.at(-1)).to.equal('KAFKA_STORAGE_ERROR');
    expect(group.topics(1)).to.include('before');
    free(group, 1);
    await group.clock.advance(2_000);
    expect(errorOf(await group.createTopic(1, 'after'))).to.equal(undefined);
    expect(group.fatal).to.deep.equal([]);
  });

  it('lets a node close without waiting for space', async () => {
    const group = await QuorumGroup.withBroker({ voters: 1 });
    fill(group, 1, 'both');
    for (let at = 0; at < 40; at++) await group.createTopic(1, `t${at}-${'x'.repeat(200)}`);
    const closed = await group.clock.settle(
      group
        .node(1)
        .close()
        .then(
          () => 'closed',
          (cause: unknown) => String(cause),
        ),
    );
    expect(closed).to.match(/closed|disk is full/);
    expect(group.fatal).to.deep.equal([]);
  });

  it('stops a replica whose disk fails', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    const [broken, other] = await group.followers();
    group.disk(broken!).inject({ operation: 'sync', error: 'ENOSPC' });
    await group.createTopic(other!, 'one');
    await group.until(() => group.fatal.length > 0);
  });
});
