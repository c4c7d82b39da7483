// Initial formation of a quorum with lost, duplicated and delayed messages, disks lost halfway, existing
// nodes, and nodes of other clusters.

import { expect } from 'chai';
import { topicIdFromBytes, type NodeId } from '@tidemark/core';
import { PeerRouter } from '@tidemark/quorum';
import { replicaName, type VoterSet } from '@tidemark/raft';
import { NodeSimClock, SimClock, SimNetwork, SimPrng } from '@tidemark/simulation';
import { QuorumBootstrap } from '../src/raft/quorum-bootstrap.ts';
import { QuorumGroup } from './quorum-group.ts';

const CHANNEL = 4;
const ids = [1, 2, 3] as NodeId[];

/** Nodes that form a quorum and store its voters, or have already stored them. */
class Forming {
  readonly clock = new SimClock();
  readonly prng: SimPrng;
  readonly network: SimNetwork;
  readonly waiting: string[] = [];
  /** The voters that each node has stored. */
  readonly stored = new Map<NodeId, VoterSet>();
  readonly #directories = new Map<NodeId, string>();
  readonly #stops = new Map<NodeId, () => void>();

  constructor(seed = 1) {
    this.prng = new SimPrng(seed);
    this.network = new SimNetwork({ clock: this.clock, prng: this.prng.fork('network') });
  }

  directory(id: NodeId): string {
    let directory = this.#directories.get(id);
    if (directory === undefined) {
      directory = topicIdFromBytes(this.prng.bytes(16));
      this.#directories.set(id, directory);
    }
    return directory;
  }

  /**
   * Simulates a process start: silent until the disk is read, then forms a quorum or announces the stored
   * voters.
   */
  start(id: NodeId, as: { clusterId?: string; readMs?: number; storeMs?: number } = {}): void {
    const { clusterId = 'cluster', readMs = 5, storeMs = 5 } = as;
    const clock = new NodeSimClock(this.clock);
    const network = this.network.join(id);
    const quorumBootstrap = new QuorumBootstrap({
      self: { nodeId: id, directoryId: this.directory(id) },
      endpoint: { host: `node-${id}`, port: 1 },
      clusterId,
      nodes: ids,
      channel: new PeerRouter(network).channel(CHANNEL),
      clock,
      onWaiting: (missing) => this.waiting.push(`${id} waits for ${missing.join()}`),
      onPeer: () => undefined,
    });
    this.#stops.set(id, () => {
      clock.kill();
      void network.close();
    });
    clock.setTimer(readMs, () => {
      const stored = this.stored.get(id);
      if (stored !== undefined) quorumBootstrap.formed(() => stored);
      else {
        void quorumBootstrap.form().then((voters) =>
          clock.setTimer(storeMs, () => {
            this.stored.set(id, voters);
            quorumBootstrap.formed(() => voters);
          }),
        );
      }
    });
  }

  kill(id: NodeId): void {
    this.#stops.get(id)!();
  }

  wipe(id: NodeId): void {
    this.#directories.delete(id);
    this.stored.delete(id);
  }

  /** The distinct voter sets stored by the nodes, as text. One element if all nodes agree. */
  get agreed(): readonly string[] {
    return [...new Set([...this.stored.values()].map((voters) => voters.map(replicaName).join()))];
  }

  get expected(): string {
    return ids.map((nodeId) => replicaName({ nodeId, directoryId: this.directory(nodeId) })).join();
  }
}

describe('the formation of a quorum', () => {
  it('agrees on the same voters despite lost, repeated and delayed messages', async () => {
    for (let seed = 1; seed <= 30; seed++) {
      const forming = new Forming(seed);
      forming.network.faults = { dropOneIn: 2, duplicateOneIn: 2, reorderOneIn: 2 };
      for (const id of ids)
        forming.start(id, { readMs: forming.prng.below(500), storeMs: forming.prng.below(50) });
      await forming.clock.advance(60_000);
      expect(forming.stored.size, `seed ${seed}`).to.equal(3);
      expect(forming.agreed, `seed ${seed}`).to.deep.equal([forming.expected]);
    }
  });

  it('succeeds if processes crash and restart with their disks', async () => {
    for (let seed = 1; seed <= 30; seed++) {
      const forming = new Forming(seed);
      const { prng, clock } = forming;
      for (const id of ids) forming.start(id, { readMs: prng.below(100), storeMs: prng.below(100) });
      for (let at = 0; at < 6; at++) {
        await clock.advance(prng.below(150));
        const id = ids[prng.below(3)]!;
        forming.kill(id);
        await clock.advance(prng.below(150));
        forming.start(id, { storeMs: prng.below(100) });
      }
      await clock.advance(10_000);
      expect(forming.stored.size, `seed ${seed}`).to.equal(3);
      expect(forming.agreed, `seed ${seed}`).to.deep.equal([forming.expected]);
    }
  });

  it('uses the new identity of a node that has lost its disk meanwhile', async () => {
    const forming = new Forming();
    forming.start(1 as NodeId);
    forming.start(2 as NodeId);
    await forming.clock.advance(1_000);
    forming.kill(2 as NodeId);
    forming.wipe(2 as NodeId);
    forming.start(2 as NodeId);
    await forming.clock.advance(1_000);
    forming.start(3 as NodeId);
    await forming.clock.advance(2_000);
    expect(forming.agreed).to.deep.equal([forming.expected]);
  });

  it('does not count a node that has become silent', async () => {
    const forming = new Forming();
    forming.start(1 as NodeId);
    forming.start(2 as NodeId);
    await forming.clock.advance(1_000);
    forming.kill(2 as NodeId);
    await forming.clock.advance(5_000);
    forming.start(3 as NodeId);
    await forming.clock.advance(5_000);
    expect(forming.stored.size).to.equal(0);
    expect(forming.waiting.at(-1)).to.contain('waits for 2');
  });

  it('does not add a node that lost its disk to the existing quorum', async () => {
    const forming = new Forming();
    for (const id of ids) forming.start(id);
    await forming.clock.advance(1_000);
    const [formed] = forming.agreed;
    forming.kill(3 as NodeId);
    forming.wipe(3 as NodeId);
    forming.start(3 as NodeId);
    await forming.clock.advance(5_000);
    expect(forming.agreed, 'it learns the voters, but is not one of them').to.deep.equal([formed]);
    expect(formed).to.not.equal(forming.expected);
  });

  it('does not create a second quorum while a node is still reading its disk', async () => {
    const forming = new Forming();
    for (const id of ids) forming.start(id);
    await forming.clock.advance(1_000);
    const [formed] = forming.agreed;
    for (const id of ids) forming.kill(id);
    for (const id of [2, 3] as NodeId[]) forming.wipe(id);
    forming.start(2 as NodeId);
    forming.start(3 as NodeId);
    // The other nodes keep sending requests during this time.
    forming.start(1 as NodeId, { readMs: 5_000 });
    await forming.clock.advance(10_000);
    expect(forming.agreed).to.deep.equal([formed]);
  });

  it('does not create a second quorum while a node is still storing its decision', async () => {
    const forming = new Forming();
    forming.start(1 as NodeId, { storeMs: 4_000 });
    forming.start(2 as NodeId);
    forming.start(3 as NodeId);
    await forming.clock.advance(1_000);
    const [formed] = forming.agreed;
    for (const id of [2, 3] as NodeId[]) {
      forming.kill(id);
      forming.wipe(id);
      forming.start(id);
    }
    await forming.clock.advance(10_000);
    expect(forming.stored.size).to.equal(3);
    expect(forming.agreed).to.deep.equal([formed]);
  });

  it('ignores nodes of another cluster', async () => {
    const forming = new Forming();
    forming.start(1 as NodeId);
    forming.start(2 as NodeId);
    forming.start(3 as NodeId, { clusterId: 'other' });
    await forming.clock.advance(10_000);
    expect(forming.stored.size).to.equal(0);
    expect(forming.waiting).to.include('1 waits for 3').and.to.include('3 waits for 1,2');
  });

  it('ignores invalid messages and unknown nodes', async () => {
    const forming = new Forming();
    forming.start(1 as NodeId);
    forming.start(2 as NodeId);
    const stranger = forming.network.join(9 as NodeId);
    await forming.clock.advance(500);
    for (const to of [1, 2] as NodeId[]) {
      stranger.send(to, Uint8Array.of(CHANNEL));
      stranger.send(to, Uint8Array.of(CHANNEL, 1, 2, 3));
      stranger.send(to, Uint8Array.of(CHANNEL, 2));
    }
    await forming.clock.advance(500);
    expect(forming.stored.size).to.equal(0);
    forming.start(3 as NodeId);
    await forming.clock.advance(1_000);
    expect(forming.agreed).to.deep.equal([forming.expected]);
  });
});

describe('the first start of a cluster', () => {
  it('creates a single quorum with a leader, even if nodes are killed repeatedly', async () => {
    for (let seed = 1; seed <= 5; seed++) {
      const group = new QuorumGroup({ voters: 3, seed });
      for (const id of [1, 2, 3]) void group.start(id).catch(() => undefined);
      for (let at = 0; at < 6; at++) {
        await group.clock.advance(group.prng.below(300));
        const id = 1 + group.prng.below(3);
        group.crash(id, 'nothing');
        await group.clock.advance(group.prng.below(100));
        void group.start(id).catch(() => undefined);
      }
      await group.until(() => group.running.length === 3);
      await group.leader();
      expect(new Set(group.running.map(({ quorum }) => JSON.stringify(quorum.voters))).size).to.equal(1);
      expect(group.running[0]!.quorum.voters).to.have.length(3);
      expect(group.fatal).to.deep.equal([]);
    }
  });
});
