import { expect } from 'chai';
import type { Offset } from '@tidemark/core';
import { ReplicaGroup, timing, voterOf } from './replica-group.ts';
import { SeededPrng } from './seeded-prng.ts';

describe('a Raft group', () => {
  const group = (voters: number[], observers: number[] = []) =>
    new ReplicaGroup({ voters, observers, prng: new SeededPrng(1) });

  it('elects one leader and replicates proposals', () => {
    const three = group([1, 2, 3], [4]);
    three.run(5000);
    expect(three.disagreement()).equals(undefined);
    for (let at = 0; at < 10; at++) three.propose(three.leader!.node, `x${at}`, 1 + (at % 3));
    three.run(1000);
    expect(three.disagreement()).equals(undefined);
    expect(three.leader!.image.endOffset).equals(21);
  });

  it('elects a single voter at once', () => {
    const alone = group([1]);
    alone.run(1);
    expect(alone.leader?.node).equals(1);
    alone.propose(1, 'x');
    expect(alone.disagreement()).equals(undefined);
  });

  it('reports the previous leader and when it was last heard', () => {
    const three = group([1, 2, 3]);
    three.run(3000);
    const first = three.leader!.node;
    expect(three.raft(first).predecessor).equals(undefined);
    three.crash(first);
    const silentMs = three.nowMs;
    three.run(5000);
    const second = three.leader!.node;
    const { leader, atMs } = three.raft(second).predecessor!;
    expect(leader.nodeId).equals(first);
    expect(atMs).within(silentMs - timing.heartbeatIntervalMs, silentMs);
    // The predecessor is not persisted.
    for (const node of three.nodes) if (three.isUp(node)) three.crash(node);
    for (const node of three.nodes) three.start(node);
    three.run(5000);
    expect(three.raft(three.leader!.node).predecessor).equals(undefined);
  });

  it('does not count its own delays as the silence of the previous leader', () => {
    const three = group([1, 2, 3]);
    three.run(3000);
    three.crash(three.leader!.node);
    const silentMs = three.nowMs;
    for (const node of three.nodes) if (three.isUp(node)) three.raft(node).excuse(2000);
    three.run(7000);
    const successor = three.raft(three.leader!.node);
    successor.excuse(1000);
    expect(successor.predecessor!.atMs - 3000).within(silentMs - timing.heartbeatIntervalMs, silentMs);
  });

  it('recovers after a restart of all replicas', () => {
    const three = group([1, 2, 3]);
    three.run(3000);
    three.propose(three.leader!.node, 'x');
    three.settle();
    for (const node of three.nodes) three.crash(node);
    three.soup = [];
    for (const node of three.nodes) three.start(node);
    three.run(5000);
    expect(three.disagreement()).equals(undefined);
    expect(three.leader!.image.endOffset).equals(4);
  });

  it('sends a snapshot to a replica that is too far behind', () => {
    const three = group([1, 2, 3]);
    three.run(3000);
    const leader = three.leader!.node;
    const other = three.nodes.find((node) => node !== leader)!;
    three.crash(other);
    for (let at = 0; at < 10; at++) three.propose(leader, `x${at}`);
    three.run(1000);
    for (const node of three.nodes) if (node !== other) three.compact(node);
    three.start(other);
    three.run(3000);
    expect(three.disagreement()).equals(undefined);
    expect(three.member(other).disk.logStartOffset).above(0);
  });

  it('changes voters and transfers leadership', () => {
    const three = group([1, 2, 3], [4]);
    three.run(5000);
    const leader = three.leader!;
    expect(leader.up.proposeVoters({ type: 'add', voter: voterOf(4) }, three.nowMs).ok).equals(true);
    three.pump(leader.node);
    three.settle();
    expect(leader.up.voters.map(({ nodeId }) => nodeId)).deep.equals([1, 2, 3, 4]);
    expect(leader.up.proposeVoters({ type: 'remove', replica: leader.key }, three.nowMs).ok).equals(true);
    three.pump(leader.node);
    three.run(5000);
    expect(three.leader!.node).not.equals(leader.node);
    expect(three.disagreement()).equals(undefined);
    const next = three.leader!;
    const to = next.up.voters.find(({ nodeId }) => nodeId !== next.node)!.nodeId;
    expect(next.up.transferLeadership(to, three.nowMs).ok).equals(true);
    three.pump(next.node);
    three.settle();
    expect(three.leader!.node).equals(to);
    three.read(to);
    three.settle();
    expect(three.leader!.readsConfirmed).equals(1);
    expect(three.leader!.image.endOffset satisfies Offset).above(0);
  });
});
