import { expect } from 'chai';
import type { NodeId, Offset, Term } from '@tidemark/core';
import type { EntryRead, RaftMessage } from '@tidemark/raft';
import { entry, logOf, position, votersEntry } from './entries.ts';
import { FakeDisk } from './fake-disk.ts';
import { append, joinOf, loneReplica, matchOffsets, chunkOf } from './lone-replica.ts';
import { ReplicaGroup, replicaOf, type GroupOptions } from './replica-group.ts';
import { SeededPrng } from './seeded-prng.ts';

// Each test covers a former or narrowly avoided bug.

function groupOf(voters: number[], options: Partial<GroupOptions> = {}): ReplicaGroup {
  return new ReplicaGroup({ voters, prng: new SeededPrng(1), ...options });
}

describe('a leader that searches for the last common entry', () => {
  it('continues if a follower rejects the entries of its probe', () => {
    const group = groupOf([1, 2, 3], {
      prepare: (node, disk) => {
        disk.hardState = { term: 4 as Term, vote: undefined };
        disk.entries = node === 3 ? logOf(1, 1, 1, 2, 2) : logOf(1, 1, 1, 1, 3);
      },
    });
    group.elect(1);
    group.run(100);
    expect(group.disagreement()).equals(undefined);
  });
});

describe('an observer that returns without its log before the leader has forgotten it', () => {
  it('receives the log again', () => {
    const group = groupOf([1], { observers: [4] });
    group.elect(1);
    for (let at = 0; at < 5; at++) group.propose(1, `entry ${at}`);
    group.run(1_000);
    expect(group.raft(4).commitOffset).equals(group.raft(1).commitOffset);
    group.crash(4);
    group.member(4).disk = new FakeDisk([]);
    group.start(4);
    group.run(10_000);
    expect(group.raft(4).commitOffset).equals(group.raft(1).commitOffset);
  });
});

describe('a voter that is restored from an older copy under the same leader', () => {
  function restoredGroup(): ReplicaGroup {
    const group = groupOf([1, 2, 3]);
    group.elect(1);
    group.run(1_000);
    const { disk } = group.member(3);
    const copy = [...disk.entries];
    for (let at = 0; at < 5; at++) group.propose(1, `entry ${at}`);
    group.run(1_000);
    group.crash(3);
    disk.entries = copy;
    group.start(3);
    return group;
  }

  it('receives the lost entries again', () => {
    const group = restoredGroup();
    group.run(1_000);
    expect(group.leader?.node).equals(1);
    expect(group.raft(3).commitOffset).equals(group.raft(1).commitOffset);
  });

  it('counts towards the majority for new entries', () => {
    const group = restoredGroup();
    const before = group.raft(1).commitOffset;
    group.crash(2);
    group.propose(1, 'new');
    group.run(1_000);
    expect(group.raft(1).commitOffset).equals(before + 1);
  });
});

describe('a voter removal that only the removed leader has stored', () => {
  it('does not prevent the election of another leader', () => {
    const group = groupOf([1, 2]);
    group.elect(1);
    group.raft(1).proposeVoters({ type: 'remove', replica: group.member(1).key }, group.nowMs);
    group.pump(1);
    group.soup = [];
    group.crash(1);
    group.start(1);
    group.run(10_000);
    expect(group.leader?.node).equals(2);
    expect(group.disagreement()).equals(undefined);
    expect(group.raft(1).role).equals('observer');
  });
});

describe('a voter whose peers were all replaced while it was down', () => {
  it('finds the leader through its bootstrap nodes', () => {
    const group = groupOf([1, 2, 3], {
      prepare: (node, disk) => {
        disk.hardState = { term: 1 as Term, vote: undefined };
        disk.entries = node === 3 ? [...logOf(1), votersEntry(1, 1, [3, 8, 9])] : logOf(1);
      },
    });
    group.run(10_000);
    expect(group.raft(3).leader?.nodeId).equals(group.leader!.node);
    expect(group.disagreement()).equals(undefined);
  });
});

describe('a snapshot transfer', () => {
  it('does not remove acknowledged entries after the snapshot', () => {
    const group = groupOf([1, 2, 3], { limits: { maxSnapshotPieceBytes: 1000 } });
    group.elect(1);
    const to = (node: number) => group.soup.filter((message) => message.to.nodeId === node);
    group.propose(1, 'a');
    const first = to(2)[0]!;
    const [other] = to(3);
    group.propose(1, 'b');
    const second = to(2).at(-1)!;
    group.deliver(other!);
    for (const message of to(1)) group.deliver(message);
    expect(group.raft(1).commitOffset).equals(3);
    // A heartbeat overtakes both messages, the log before 3 is deleted, and follower 2 now needs a snapshot.
    group.compact(1);
    group.nowMs += 250;
    group.tick(1);
    group.deliver(to(2).at(-1)!);
    for (const message of to(1)) group.deliver(message);
    const [chunk] = group.soupOf('snapshot');
    group.deliver(first);
    group.deliver(second);
    const late = group.soupOf('appendResponse').at(-1)!;
    expect(late.matchOffset).equals(4);
    group.deliver(chunk!);
    for (const message of group.soupOf('snapshotResponse')) group.deliver(message);
    group.deliver(late);
    expect(group.raft(1).commitOffset).equals(4);
    expect(group.member(2).disk.endOffset).equals(4);
  });

  it('is acknowledged only after the snapshot is on disk', () => {
    const raft = loneReplica([1, 2, 3]);
    const chunk = chunkOf(1, 2, 0, 'whole', true);
    raft.step(chunk, 0);
    raft.step({ ...chunk, round: 2 }, 0);
    const ready = raft.takeReady(0);
    expect(ready.install?.snapshot).deep.equals(chunk.snapshot);
    expect(ready.messages).deep.equals([]);
    expect(ready.messagesAfterPersist.map(({ type }) => type)).deep.equals([
      'snapshotResponse',
      'snapshotResponse',
    ]);
  });

  it("starts from the beginning if the leader's stream is lost, even for the same snapshot", () => {
    const group = groupOf([1, 2, 3]);
    group.elect(1);
    group.crash(2);
    for (let at = 0; at < 5; at++) group.propose(1, `${at}`);
    group.settle();
    group.compact(1);
    group.start(2);
    for (let left = 50; left > 0 && group.soupOf('snapshotResponse')[0]?.nextPosition !== 80; left--) {
      if (group.soup.length > 0) group.deliver(group.soup[0]!);
      else group.advance(group.nowMs + 100);
    }
    expect(group.soupOf('snapshotResponse')).lengthOf(1);
    // The sender's stream is gone, and an iterator cannot resume in the middle.
    group.member(1).sending.clear();
    group.run(5000);
    expect(group.disagreement()).equals(undefined);
  });

  it('is not restarted because of repeated pieces or responses', () => {
    const group = groupOf([1, 2, 3]);
    group.elect(1);
    group.crash(2);
    for (let at = 0; at < 5; at++) group.propose(1, `${at}`);
    group.settle();
    group.compact(1);
    group.start(2);
    let reads = 0;
    group.onEvent = ({ type }) => {
      if (type === 'snapshotRead') reads++;
    };
    for (let left = 1000; left > 0 && group.disagreement() !== undefined; left--) {
      const [next] = group.soup;
      if (next === undefined) group.advance(group.nowMs + 100);
      else {
        if (next.type.startsWith('snapshot')) group.hand(next);
        group.deliver(next);
      }
    }
    expect(group.disagreement()).equals(undefined);
    expect(reads).equals(3);
  });
});

describe('a log that is truncated during an earlier write', () => {
  it('does not count entries as persisted that must be written again', () => {
    const raft = loneReplica([1, 2, 3, 4, 5]);
    const old = [entry(2, 1), entry(2, 2)];
    raft.step(append(1, 2, [0, 0], entry(1, 0), ...old), 0);
    const first = raft.takeReady(0);
    // During the write, one leader truncates two entries and another appends the same ones again.
    raft.step(append(3, 3, [1, 1], entry(3, 1)), 0);
    raft.step(append(1, 4, [1, 1], ...old), 0);
    raft.persisted(first);
    raft.step(append(1, 4, [3, 2]), 0);
    const second = raft.takeReady(0);
    expect(second.truncateTo).equals(1);
    expect(matchOffsets(second.messages)).deep.equals([1]);
    expect(matchOffsets(second.messagesAfterPersist).at(-1)).equals(3);
    raft.persisted(second);
    raft.step(append(1, 4, [3, 2]), 0);
    expect(matchOffsets(raft.takeReady(0).messages)).deep.equals([3]);
  });

  it('counts the entries of each pending Ready only up to a later truncation', () => {
    const raft = loneReplica([1, 2, 3, 4, 5]);
    const old = [entry(2, 1), entry(2, 2)];
    raft.step(append(1, 2, [0, 0], entry(1, 0), ...old), 0);
    const first = raft.takeReady(0);
    raft.step(append(3, 3, [1, 1], entry(3, 1)), 0);
    raft.step(append(1, 4, [1, 1], ...old), 0);
    const second = raft.takeReady(0);
    const stable = (): number | undefined => {
      raft.step(append(1, 4, [3, 2]), 0);
      return matchOffsets(raft.takeReady(0).messages).at(-1);
    };
    expect(stable()).equals(0);
    raft.persisted(first);
    expect(stable()).equals(1);
    raft.persisted(second);
    expect(stable()).equals(3);
  });
});

describe('entries that are only on disk', () => {
  it('are read up to the first cached entry', () => {
    const group = groupOf([1, 2, 3], { limits: { maxCachedBytes: 0 } });
    group.elect(1);
    group.crash(3);
    for (let at = 0; at < 5; at++) group.propose(1, `${at}`);
    group.settle();
    group.crash(2);
    const reads: EntryRead[] = [];
    const raft = group.raft(1);
    raft.propose(new Uint8Array(1), 1, group.nowMs);
    raft.step(joinOf(3, raft.term, 1, 2), group.nowMs);
    reads.push(...raft.takeReady(group.nowMs).reads);
    expect(reads.map(({ from, upTo }) => [from, upTo])).deep.equals([[2, 7]]);
  });
});

describe('a leader that some followers cannot hear', () => {
  it('resigns even though they request the log from it', () => {
    const group = groupOf([1, 2, 3, 4]);
    group.elect(1);
    // Node 1 reaches only node 4, but every node reaches node 1. Node 4 therefore tells 2 and 3 to ask
    // node 1.
    const isLost = ({ from, to }: RaftMessage): boolean =>
      from.nodeId === 1 && (to.nodeId === 2 || to.nodeId === 3);
    group.run(5000, isLost);
    expect(group.leader?.node).not.equals(1);
    expect(group.leader?.up.isServing).equals(true);
  });
});

describe('a follower whose entries are read from a slow disk', () => {
  it('still receives heartbeats', () => {
    const group = groupOf([1, 2, 3], { limits: { maxCachedBytes: 0 } });
    group.elect(1);
    group.crash(3);
    for (let at = 0; at < 5; at++) group.propose(1, `${at}`);
    group.settle();
    group.start(3);
    group.writesAtOnce = false;
    group.raft(1).step(joinOf(3, group.raft(1).term, 1), group.nowMs);
    group.pump(1);
    expect(group.member(1).reads).lengthOf(1);
    group.nowMs += 250;
    group.tick(1);
    expect(group.soupOf('append').filter(({ to }) => to.nodeId === 3)).lengthOf(1);
    expect(group.member(1).reads).lengthOf(1);
  });

  it('is retried at the next heartbeat, not at once, if the read fails', () => {
    const group = groupOf([1, 2, 3], { limits: { maxCachedBytes: 0 } });
    group.elect(1);
    group.crash(3);
    for (let at = 0; at < 5; at++) group.propose(1, `${at}`);
    group.settle();
    const raft = group.raft(1);
    raft.step(joinOf(3, raft.term, 1), group.nowMs);
    const [read] = raft.takeReady(group.nowMs).reads;
    raft.entriesRead(read!.to, read!.from, []);
    expect(raft.takeReady(group.nowMs).reads).deep.equals([]);
    raft.tick(group.nowMs + 250);
    expect(raft.takeReady(group.nowMs + 250).reads).lengthOf(1);
  });

  it('is offered a snapshot again at the next heartbeat if none could be read', () => {
    const group = groupOf([1, 2, 3]);
    group.elect(1);
    group.crash(3);
    for (let at = 0; at < 5; at++) group.propose(1, `${at}`);
    group.settle();
    group.compact(1);
    const raft = group.raft(1);
    raft.step(joinOf(3, raft.term, 1), group.nowMs);
    const [read] = raft.takeReady(group.nowMs).snapshotReads;
    raft.snapshotChunk(read!.to, undefined, group.nowMs);
    expect(raft.takeReady(group.nowMs).snapshotReads).deep.equals([]);
    raft.tick(group.nowMs + 250);
    expect(raft.takeReady(group.nowMs + 250).snapshotReads).lengthOf(1);
  });
});

describe('an append request with entries that are partly committed', () => {
  it('appends the new entries', () => {
    const raft = loneReplica([1, 2, 3]);
    raft.step({ ...append(1, 1, [0, 0], entry(1, 0), entry(1, 1)), commitOffset: 2 as Offset }, 0);
    raft.persisted(raft.takeReady(0));
    raft.step(append(1, 1, [1, 1], entry(1, 1), entry(1, 2)), 0);
    const ready = raft.takeReady(0);
    expect(ready.entries.map(({ endOffset }) => endOffset)).deep.equals([3]);
    expect(matchOffsets(ready.messagesAfterPersist)).deep.equals([3]);
  });
});

describe('acknowledgements of entries that are written together', () => {
  it('are combined into one', () => {
    const raft = loneReplica([1, 2, 3]);
    raft.step(append(1, 1, [0, 0], entry(1, 0)), 0);
    raft.step(append(1, 1, [1, 1], entry(1, 1)), 0);
    raft.step(append(1, 1, [2, 1]), 0);
    expect(matchOffsets(raft.takeReady(0).messagesAfterPersist)).deep.equals([2]);
  });
});

describe('urgent messages during a disk write', () => {
  it('are held back if a new vote must be written first', () => {
    const raft = loneReplica([1, 2, 3]);
    raft.step(append(1, 1, [0, 0], entry(1, 0)), 0);
    const ready = raft.takeReady(0);
    raft.step(append(1, 1, [1, 1]), 100);
    expect(matchOffsets(raft.takeUrgent(100))).deep.equals([0]);
    const vote = { type: 'vote', pre: false, transfer: true, last: position(9, 1) } as const;
    raft.step({ ...vote, from: replicaOf(3), to: replicaOf(2), term: 2 as Term }, 200);
    expect(raft.takeUrgent(200)).deep.equals([]);
    raft.persisted(ready);
    const next = raft.takeReady(200);
    expect(next.hardState?.vote).deep.equals(replicaOf(3));
    expect(next.messages.map(({ type }) => type)).deep.equals(['voteResponse']);
  });
});

describe('an election', () => {
  it('commits in one round trip if the logs agree', () => {
    const group = groupOf([1, 2, 3]);
    group.elect(1);
    group.raft(1).transferLeadership(2 as NodeId, group.nowMs);
    group.pump(1);
    let rejections = 0;
    group.onEvent = (event) => {
      if (
        event.type === 'sent' &&
        event.message.type === 'appendResponse' &&
        event.message.rejection !== undefined
      ) {
        rejections++;
      }
    };
    group.settle();
    expect(group.raft(2).isServing).equals(true);
    expect(rejections).equals(0);
  });
});

describe('a follower', () => {
  it('returns to the previous voters if the new ones are truncated', () => {
    const raft = loneReplica([1, 2, 3]);
    raft.step(append(1, 1, [0, 0], entry(1, 0), votersEntry(1, 1, [1, 3])), 0);
    expect(raft.voters.map(({ nodeId }) => nodeId)).deep.equals([1, 3]);
    raft.step(append(3, 2, [1, 1], entry(2, 1)), 0);
    expect(raft.voters.map(({ nodeId }) => nodeId)).deep.equals([1, 2, 3]);
    expect(raft.role).equals('follower');
  });

  it("commits only entries that were compared with the leader's log", () => {
    const raft = loneReplica([1, 2, 3]);
    raft.step(append(1, 1, [0, 0], entry(1, 0), entry(1, 1), entry(1, 2)), 0);
    raft.step({ ...append(3, 2, [1, 1]), commitOffset: 3 as Offset }, 0);
    expect(raft.commitOffset).equals(1);
  });
});
