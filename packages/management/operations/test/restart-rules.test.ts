// Tests which node can be stopped next in a rolling restart.
import { expect } from 'chai';
import { hostLookup } from '@tidemark/core';
import { restartRows } from '../src/cluster/restart-rules.ts';

const voter = (nodeId: number, lastContactMs = 100) =>
  ({
    nodeId,
    lastContactMs,
    directoryId: '',
    host: '',
    port: 0,
    matchOffset: 0,
    lag: 0,
    state: 'replicating',
  }) as const;
const partition = (inSyncReplicas: readonly number[]) => ({
  topic: 'orders',
  partition: 0,
  replicaIds: [1, 2, 3],
  minInsyncReplicas: 2,
  inSyncReplicas,
});
const single = { ...partition([1]), replicaIds: [1], minInsyncReplicas: 1 };
const pair = (inSyncReplicas: readonly number[]) => ({ ...partition(inSyncReplicas), replicaIds: [2, 3] });
const quorum = { leaderId: 1, voters: [1, 2, 3].map((id) => voter(id)) };
const ready = (rows: ReturnType<typeof restartRows>) =>
  rows.filter(({ canRestart }) => canRestart).map(({ nodeId }) => nodeId);

describe('restart check', () => {
  it('allows all nodes if everything is in sync, with the active controller last', () => {
    expect(ready(restartRows([1, 2, 3], [partition([1, 2, 3])], quorum))).to.deep.equal([2, 3, 1]);
  });

  it('allows only the missing node while a replica is out of sync', () => {
    const rows = restartRows([1, 2, 3], [partition([1, 3])], quorum);
    expect(ready(rows)).to.deep.equal([2]);
    expect(rows.find(({ nodeId }) => nodeId === 3)!.reasons.join()).to.include('orders:0');
  });

  it('requires a remaining majority of controllers', () => {
    const voters = [voter(1), voter(2), voter(3, 60_000)];
    expect(ready(restartRows([1, 2, 3], [], { leaderId: 1, voters }))).to.deep.equal([3]);
  });

  it('checks the nodes of a host together', () => {
    const nodes = [1, 2, 3, 11, 12, 13].map((id) => ({ id, hostId: `h${id % 10}` }));
    const ids = nodes.map(({ id }) => id);
    const lagging = { ...partition([11, 12]), replicaIds: [11, 12, 13] };
    const rows = restartRows(ids, [lagging], quorum, false, hostLookup(nodes));
    expect(rows.map(({ hostNodeIds }) => hostNodeIds!.join())).to.deep.equal(['2,12', '3,13', '1,11']);
    expect(ready(rows)).to.deep.equal([3]);
    const twoVotes = { leaderId: 1, voters: [1, 11, 2].map((id) => voter(id)) };
    expect(restartRows(ids, [], twoVotes, false, hostLookup(nodes)).at(-1)).to.deep.include({
      isPermanent: true,
      reasons: ['the host has 2 of the 3 controllers'],
    });
  });

  it('allows a single node without partitions', () => {
    expect(ready(restartRows([1], [], { leaderId: 1, voters: [voter(1)] }))).to.deep.equal([1]);
  });

  it('distinguishes downtime that cannot be avoided from a replica that is behind', () => {
    const permanent = (rows: ReturnType<typeof restartRows>) =>
      rows.filter(({ isPermanent }) => isPermanent).map(({ nodeId }) => nodeId);
    expect(permanent(restartRows([1, 2, 3], [partition([1, 3])], quorum))).to.deep.equal([]);
    expect(permanent(restartRows([1, 2, 3], [single], quorum))).to.deep.equal([1]);
    expect(permanent(restartRows([1, 2, 3], [pair([2, 3])], quorum))).to.deep.equal([2, 3]);
    const twoVoters = { leaderId: 1, voters: [voter(1), voter(2)] };
    expect(permanent(restartRows([1, 2, 3], [], twoVoters))).to.deep.equal([2, 1]);
  });

  it('accepts unavoidable downtime on request, once the other replicas are in sync', () => {
    expect(ready(restartRows([1, 2, 3], [single, pair([2, 3])], quorum, true))).to.deep.equal([2, 3, 1]);
    expect(ready(restartRows([1, 2, 3], [single, pair([2])], quorum, true))).to.deep.equal([3, 1]);
  });

  it('keeps the nodes that make up for a full disk or a cut link', () => {
    const readyWith = (full: number[], cut: number[], partitions = [partition([1, 2, 3])]) =>
      ready(restartRows([1, 2, 3], partitions, quorum, false, undefined, { full, cut }));
    expect(readyWith([3], [])).to.deep.equal([3]);
    expect(readyWith([1, 2, 3], [])).to.deep.equal([2, 3, 1]);
    expect(readyWith([], [2, 3])).to.deep.equal([2, 3]);
    expect(readyWith([], [2, 3], [])).to.deep.equal([2, 3]);
  });
});
