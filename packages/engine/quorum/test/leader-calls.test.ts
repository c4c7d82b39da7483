// Commands and reads that are forwarded to the leader while leaders fail, pause and return, and while the
// network loses, duplicates and delays messages.

import { expect } from 'chai';
import { topicIdFromBytes, type BrokerId, type NodeId, type Term } from '@tidemark/core';
import { PeerRouter } from '@tidemark/quorum';
import { encodeMessage } from '@tidemark/raft';
import { requestKinds } from '../src/peer/leader-requests.ts';
import { encodeRequestFrame } from '../src/peer/peer-request-frames.ts';
import { creation, outcome, QuorumGroup, TIMEOUT_MS } from './quorum-group.ts';

const three = (seed = 1): Promise<QuorumGroup> => QuorumGroup.withBroker({ voters: 3, seed });
const leaderOf = async (group: QuorumGroup): Promise<number> => (await group.leader()).self.nodeId;
const deletion = (name: string) => ({ type: 'deleteTopics', topics: [{ name }] }) as const;

describe('a controller command', () => {
  it('is executed for followers and observers, and soon visible in their images', async () => {
    const group = await three();
    await group.clock.settle(group.start(7));
    const [follower] = await group.followers();
    for (const [id, name] of [
      [follower!, 'a'],
      [7, 'b'],
    ] as const) {
      expect(outcome(await group.createTopic(id, name))).to.equal('ok');
      expect((await group.clock.settle(group.node(id).readBarrier(TIMEOUT_MS))).ok).to.equal(true);
      expect(group.topics(id)).to.include(name);
    }
  });

  it('waits for a new leader and is executed once', async () => {
    const group = await three();
    const leader = await leaderOf(group);
    const [follower] = await group.followers();
    await group.clock.settle(group.stop(leader));
    await group.until(() => group.node(follower!).quorum.leader?.nodeId !== leader);
    const before = group.node(follower!).image.brokers().length;
    expect(outcome(await group.createTopic(follower!, 'a'))).to.equal('ok');
    expect(group.topics(follower!)).to.deep.equal(['a']);
    expect(group.node(follower!).image.brokers()).to.have.length(before);
  });

  for (const command of [creation('new'), deletion('old')]) {
    it(`is not sent again after its client has stopped waiting: ${command.type}`, async () => {
      const group = await three();
      await group.createTopic(1, 'old');
      const [follower] = await group.followers();
      for (const id of [1, 2, 3]) if (id !== follower) group.network.block(id as NodeId, follower as NodeId);
      await group.until(() => group.node(follower!).quorum.leader === undefined);
      const origin = { isClosed: false };
      const response = group.node(follower!).submit(command, TIMEOUT_MS, origin);
      origin.isClosed = true;
      group.network.heal();
      expect(outcome(await group.clock.settle(response))).to.equal('NOT_CONTROLLER');
      await group.leader();
      expect((await group.clock.settle(group.node(follower!).readBarrier(TIMEOUT_MS))).ok).to.equal(true);
      expect(group.topics(follower!)).to.deep.equal(['old']);
    });
  }

  it('is not sent at all after its deadline, but once if its client has only left', async () => {
    const group = await three();
    const origin = { isClosed: false, deadlineMs: group.clock.monotonicMs() };
    for (const id of [1, 2, 3]) {
      const response = group.node(id).submit(creation('late'), TIMEOUT_MS, origin);
      expect(outcome(await group.clock.settle(response))).to.equal('REQUEST_TIMED_OUT');
    }
    await group.clock.settle(group.node(1).submit(creation('next'), TIMEOUT_MS, { isClosed: true }));
    expect(group.topics(await leaderOf(group))).to.deep.equal(['next']);
  });

  it('does not wait for a leader beyond the deadline of its client', async () => {
    const group = await three();
    const [follower] = await group.followers();
    const node = group.node(follower!);
    for (const id of [1, 2, 3]) if (id !== follower) group.network.block(id as NodeId, follower as NodeId);
    await group.until(() => node.quorum.leader === undefined);
    const origin = { isClosed: false, deadlineMs: group.clock.monotonicMs() + 500 };
    group.clock.setTimer(500, () => group.network.heal());
    const response = node.submit(creation('late'), TIMEOUT_MS, origin);
    expect(outcome(await group.clock.settle(response))).to.equal('NOT_CONTROLLER');
  });

  it('has an unknown outcome if its leader fails and it cannot be repeated', async () => {
    const group = await three();
    for (const name of ['kept', 'gone']) await group.createTopic(1, name);
    const leader = await leaderOf(group);
    const [follower] = await group.followers();
    // The leader receives the command but cannot replicate its decision.
    for (const id of [1, 2, 3]) if (id !== leader) group.network.block(leader as NodeId, id as NodeId);
    const response = await group.submit(follower!, deletion('gone'));
    expect(outcome(response)).to.equal('REQUEST_TIMED_OUT');
    group.network.heal();
    await group.leader();
    await group.same();
    expect(group.topics(follower!)).to.include('kept');
    // The outcome was unknown to the client. Here the command had no effect, because the entry never reached
    // another disk.
    expect(group.topics(follower!)).to.include('gone');
    expect(outcome(await group.submit(follower!, deletion('gone')))).to.equal('ok');
  });

  it('is not acknowledged by a leader without a majority', async () => {
    const group = await three();
    await group.createTopic(1, 'gone');
    const leader = await leaderOf(group);
    for (const id of [1, 2, 3]) if (id !== leader) group.network.block(leader as NodeId, id as NodeId);
    const response = await group.submit(leader, deletion('gone'));
    expect(outcome(response)).to.equal('REQUEST_TIMED_OUT');
    expect(group.node(leader).isActive).to.equal(false);
  });

  it('is executed once despite repeated, lost and delayed messages @extended', async () => {
    for (let seed = 1; seed <= 5; seed++) {
      const group = await three(seed);
      const [follower] = await group.followers();
      const brokerEpoch = group.node(1).image.broker(1)!.epoch;
      group.network.faults = { dropOneIn: 0, duplicateOneIn: 1, reorderOneIn: 3 };
      const before = (await leaderImage(group)).offset;
      const command = { type: 'allocateProducerIds', brokerId: 1 as BrokerId, brokerEpoch } as const;
      const responses = [];
      for (let at = 0; at < 5; at++) responses.push(await group.submit(follower!, command));
      const firsts = responses.map((response) => ('error' in response ? -1 : response.firstProducerId));
      expect(new Set(firsts).size, `seed ${seed}`).to.equal(5);
      expect((await leaderImage(group)).offset - before, `the records of seed ${seed}`).to.equal(5);
      group.network.faults = { dropOneIn: 3, duplicateOneIn: 3, reorderOneIn: 3 };
      const names = ['a', 'b', 'c', 'd'];
      const made = await group.clock.settle(
        Promise.all(names.map((name) => group.node(follower!).submit(creation(name), TIMEOUT_MS))),
      );
      group.network.heal();
      await group.leader();
      await group.same();
      for (const [at, name] of names.entries()) {
        // Acknowledged topics must exist. Others may exist.
        if (outcome(made[at]!) === 'ok') expect(group.topics(1), `seed ${seed}`).to.include(name);
        else expect(outcome(made[at]!), `seed ${seed}`).to.be.oneOf(['REQUEST_TIMED_OUT', 'NOT_CONTROLLER']);
      }
    }
  });

  it('is settled at once when its node closes', async () => {
    const group = await three();
    const leader = await leaderOf(group);
    const [follower] = await group.followers();
    const node = group.node(follower!);
    for (const id of [1, 2, 3]) if (id !== leader) group.network.block(leader as NodeId, id as NodeId);
    const waiting = [
      node.submit(creation('a'), 60_000),
      node.readBarrier(60_000),
      node.changeVoters({ type: 'remove', replica: group.key(leader) }, 60_000),
      node.transferLeadership(undefined, 60_000),
    ];
    const atMs = group.clock.monotonicMs();
    await group.clock.settle(group.stop(follower!));
    for (const response of await group.clock.settle(Promise.all(waiting))) {
      expect(outcome(response)).to.be.oneOf(['REQUEST_TIMED_OUT', 'NOT_CONTROLLER', 'NETWORK_EXCEPTION']);
    }
    expect(group.clock.monotonicMs() - atMs).to.be.lessThan(1_000);
  });
});

describe('a read barrier', () => {
  it('is retried soon if its request is lost', async () => {
    const group = await three();
    const leader = (await leaderOf(group)) as NodeId;
    const follower = (await group.followers())[0]! as NodeId;
    // Too short for an election: the leader stays the same.
    group.network.block(follower, leader);
    const read = group.node(follower).readBarrier(30_000);
    await group.clock.advance(100);
    group.network.unblock(follower, leader);
    const atMs = group.clock.monotonicMs();
    expect((await group.clock.settle(read)).ok).to.equal(true);
    expect(await leaderOf(group)).to.equal(leader);
    expect(group.clock.monotonicMs() - atMs).to.be.below(2_000);
  });
});

describe('a leader that closes', () => {
  it('fails pending requests if it has no majority', async () => {
    const group = await three();
    const leader = await leaderOf(group);
    for (const id of await group.followers()) group.kill(id);
    const waiting = [
      group.node(leader).submit(creation('a'), 60_000),
      group.node(leader).changeVoters({ type: 'remove', replica: group.key(leader === 1 ? 2 : 1) }, 60_000),
      group.node(leader).transferLeadership(undefined, 60_000),
    ];
    await group.clock.settle(group.stop(leader));
    const [made, ...others] = await group.clock.settle(Promise.all(waiting));
    expect(outcome(made!)).to.equal('REQUEST_TIMED_OUT');
    for (const response of others) {
      expect(outcome(response)).to.be.oneOf(['REQUEST_TIMED_OUT', 'NOT_CONTROLLER', 'INVALID_REQUEST']);
    }
  });
});

describe('a paused leader', () => {
  it('neither decides commands nor serves reads with outdated state when it resumes', async () => {
    const group = await three();
    await group.createTopic(1, 'old');
    const leader = await leaderOf(group);
    const [follower] = await group.followers();
    const paused = group.node(leader);
    group.pause(leader);
    await group.until(() => group.node(follower!).isActive || group.node(6 - leader - follower!).isActive);
    expect(outcome(await group.submit(follower!, deletion('old')))).to.equal('ok');
    expect(outcome(await group.createTopic(follower!, 'new'))).to.equal('ok');
    expect(paused.isActive, 'it has not noticed yet').to.equal(true);
    // Submitted while the old leader is paused, so it runs before it can learn of the new leader.
    const taken = paused.submitHere(creation('old'));
    const decided = paused.submit(creation('mine'), 3_000);
    const read = paused.readBarrier(3_000).then((response) => ({ response, topics: group.topics(leader) }));
    group.resume(leader);
    expect(outcome(await group.clock.settle(taken)), 'the topic is gone').to.not.equal(
      'TOPIC_ALREADY_EXISTS',
    );
    const { response, topics } = await group.clock.settle(read);
    if (response.ok) expect(topics).to.include('new').and.to.not.include.members(['old']);
    const made = outcome(await group.clock.settle(decided));
    await group.leader();
    await group.same();
    // The next leader may execute the command, but the old one must not.
    if (made === 'ok') expect(group.topics(follower!)).to.include('mine');
    expect(group.topics(leader)).to.deep.equal(group.topics(follower!));
    expect(group.fatal).to.deep.equal([]);
  });

  it('never causes outdated reads when it resumes', async () => {
    for (let seed = 1; seed <= 6; seed++) {
      const group = await three(seed);
      for (let round = 0; round < 3; round++) {
        const leader = await leaderOf(group);
        const others = await group.followers();
        group.pause(leader);
        const writer = others[0]!;
        const name = `t${round}`;
        await group.until(() => others.some((id) => group.node(id).isActive));
        expect(outcome(await group.createTopic(writer, name)), `seed ${seed}`).to.equal('ok');
        const reads = [others[1]!, leader].map(async (id) => {
          const { ok } = await group.node(id).readBarrier(5_000);
          return !ok || group.topics(id).includes(name);
        });
        group.resume(leader);
        expect(await group.clock.settle(Promise.all(reads)), `seed ${seed}`).to.deep.equal([true, true]);
        await group.same();
      }
    }
  });
});

describe('an invalid request between nodes', () => {
  it('is rejected and does not stop the receiver', async () => {
    const group = await three();
    const leader = await leaderOf(group);
    const requests = new PeerRouter(group.network.join(9 as NodeId)).channel(2);
    for (const [at, kind] of Object.values(requestKinds).entries()) {
      for (const [turn, body] of [
        new Uint8Array(0),
        new Uint8Array(9).fill(0xff),
        Uint8Array.of(1, 2),
      ].entries()) {
        const sequence = 1 + at * 3 + turn;
        const frame = {
          kind,
          incarnation: 1,
          sequence,
          sentAtMs: 1,
          timeoutMs: 1_000,
          unfencedAtOffset: -1,
          body,
        };
        requests.sendPrefixed(leader as NodeId, encodeRequestFrame(frame));
      }
    }
    await group.clock.advance(2_000);
    expect(group.fatal).to.deep.equal([]);
    expect(outcome(await group.createTopic(leader, topicIdFromBytes(new Uint8Array(16))))).to.equal('ok');
  });
});

describe('a Raft message', () => {
  it('is ignored if its sender pretends to be another node', async () => {
    const group = await three();
    const leader = await leaderOf(group);
    const [follower] = await group.followers();
    const raft = new PeerRouter(group.network.join(9 as NodeId)).channel(1);
    const { term, logEndOffset } = group.node(leader).quorum;
    const forged = {
      type: 'append',
      from: group.key(follower!),
      to: group.key(leader),
      term: (term + 50) as Term,
      previous: { endOffset: logEndOffset, term },
      entries: [],
      commitOffset: logEndOffset,
      round: 1,
    } as const;
    raft.sendPrefixed(leader as NodeId, encodeMessage(forged, 1));
    await group.clock.advance(100);
    expect(group.node(leader).quorum).to.include({ term, role: 'leader' });
  });
});

const leaderImage = async (group: QuorumGroup) => (await group.leader()).image;

describe('a change of the quorum whose client has given up', () => {
  for (const kind of ['removal', 'transfer']) {
    it(`is not sent again: ${kind}`, async () => {
      const group = await three();
      const follower = (await group.followers())[0] as NodeId;
      const node = group.node(follower);
      for (const id of [1, 2, 3]) if (id !== follower) group.network.block(id as NodeId, follower);
      await group.until(() => node.quorum.leader === undefined);
      const origin = { isClosed: false };
      const response =
        kind === 'removal'
          ? node.changeVoters({ type: 'remove', replica: group.key(follower) }, TIMEOUT_MS, origin)
          : node.transferLeadership(follower, TIMEOUT_MS, origin);
      origin.isClosed = true;
      group.network.heal();
      expect(outcome(await group.clock.settle(response))).to.equal('NOT_CONTROLLER');
      expect((await group.leader()).quorum.voters).to.have.length(3);
      expect(await leaderOf(group)).not.to.equal(follower);
    });
  }

  it('is not proposed when the new voter catches up later', async () => {
    const group = await three();
    const leader = await group.leader();
    group.network.block(7 as NodeId, leader.self.nodeId);
    await group.clock.settle(group.start(7));
    const voter = { ...group.key(7), endpoint: { host: 'node-7', port: 9291 } };
    const origin = { isClosed: false };
    const response = leader.changeVoters({ type: 'add', voter }, TIMEOUT_MS, origin);
    origin.isClosed = true;
    group.network.heal();
    expect(outcome(await group.clock.settle(response))).to.equal('REPLICA_NOT_AVAILABLE');
    expect(leader.quorum.voters).to.have.length(3);
  });
});
