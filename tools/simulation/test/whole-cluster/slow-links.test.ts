// Raft and the detection of failures on poor links, with the timeouts and message sizes of a server.
import { expect } from 'chai';
import type { BrokerId } from '@tidemark/core';
import { defaultRaftLimits } from '@tidemark/raft';
import { brokerCalls } from '@tidemark/replica';
import { nodeFactoryFor } from '../../src/cluster/nodes/production-node.ts';
import { clusterVariantOf } from '../../src/cluster/nodes/production-variant.ts';
import type { SimHost } from '../../src/cluster/nodes/sim-host.ts';
import { SimWorld } from '../../src/cluster/nodes/sim-world.ts';
import { scenarioForSeed } from '../../src/cluster/run-seed.ts';
import type { LinkQuality } from '../../src/ports/sim-network.ts';

const BYTES_PER_MS = 30;
const SETTING = Array.from({ length: 600 }, (_, partition) => `${partition}:1`).join();
const TOPICS = 40;
const UNUSED_KIND = 255;

async function startCluster(retentionBytes = 1e9): Promise<SimWorld> {
  const variant = clusterVariantOf(1, scenarioForSeed(1).loads);
  const factory = nodeFactoryFor({
    ...variant,
    unreachableMs: 1_200,
    sessionTimeoutMs: 9_000,
    limits: defaultRaftLimits,
    log: { ...variant.log, segmentBytes: retentionBytes, retentionBytes },
  });
  const timing = { electionTimeoutMs: 1_000, heartbeatIntervalMs: 200, checkQuorumMs: 2_000, lingerMs: 2 };
  const world = new SimWorld({ seed: 1, voters: 3, observers: 0, factory, timing });
  for (const host of world.hosts) host.start();
  await world.clock.advance(8_000);
  return world;
}

function setLinks({ hosts, network }: SimWorld, quality: Partial<LinkQuality>): void {
  for (const from of hosts) for (const to of hosts) network.setLink(from.id, to.id, quality);
}

const followerIn = (world: SimWorld): SimHost => world.hosts.find((host) => host !== world.leader())!;
const metadataOn = ({ node }: SimHost) => node!.serving!.node.metadata;

/** Creates topics with a long setting, in one command. */
async function createTopics(world: SimWorld, via: SimHost, prefix: string, count: number): Promise<void> {
  const topics = Array.from({ length: count }, (_, at) => ({
    name: `${prefix}-${at}`,
    partitionCount: 1,
    replicationFactor: 1,
    assignments: [],
    configs: new Map([['leader.replication.throttled.replicas', SETTING]]),
  }));
  const command = metadataOn(via).submit({ type: 'createTopics', topics, validateOnly: false }, 30_000);
  expect(await world.clock.settle(command)).to.have.nested.property('topics[0].ok', true);
}

async function expectNoFailover(world: SimWorld, work: () => Promise<void>): Promise<void> {
  const states = new Set<string>();
  const observe = (): void => {
    const leaders = world.hosts.map(({ node }) => [node!.status.term, node!.status.leader?.nodeId]);
    const fenced = world.hosts.map(({ id }) => world.furthest()!.isFenced(id));
    states.add(JSON.stringify({ leaders, fenced }));
    world.clock.after(100, observe);
  };
  observe();
  await work();
  await world.clock.advance(2_000);
  expect([...states].slice(1)).to.deep.equal([]);
  expect(world.violations.first).to.equal(undefined);
}

describe('a quorum on poor links @extended', () => {
  for (const [source, retentionBytes] of [
    ['log', 1e9],
    ['snapshot', 8_192],
  ] as const) {
    it(`sends its ${source} once, and other messages pass meanwhile`, async () => {
      const world = await startCluster(retentionBytes);
      const { clock, network } = world;
      const [leader, follower] = [world.leader()!, followerIn(world)];
      follower.end('kill');
      for (let at = 0; at < 2 * TOPICS; at++) await createTopics(world, leader, `missed-${at}`, 1);
      await clock.advance(3_000);
      setLinks(world, { bytesPerMs: BYTES_PER_MS });
      const sentBytes = (): number => network.sentBytes(leader.id, follower.id, 'control');
      const [bytesBefore, startMs, { offset }] = [sentBytes(), clock.monotonicMs(), leader.node!.image];
      follower.start();
      while ((follower.node?.image.offset ?? 0) < offset) {
        await clock.advance(100);
        const elapsedMs = clock.monotonicMs() - startMs;
        expect((sentBytes() - bytesBefore) / BYTES_PER_MS - elapsedMs, 'the queue in ms').to.be.below(1_000);
        expect(elapsedMs).to.be.below(20_000);
      }
      expect(sentBytes() - bytesBefore).to.be.below(1.2 * 2 * TOPICS * SETTING.length);
    });
  }

  it('keeps its leader and brokers while one request and one entry take longer than their timeouts', async () => {
    const world = await startCluster();
    setLinks(world, { bytesPerMs: BYTES_PER_MS });
    await expectNoFailover(world, () => createTopics(world, followerIn(world), 'large', TOPICS));
  });

  it('hears from a node that receives a large message, although the probes to it are lost', async () => {
    const world = await startCluster();
    const [sender, receiver] = world.hosts.filter((host) => host !== world.leader());
    world.network.setLink(sender!.id, receiver!.id, { bytesPerMs: BYTES_PER_MS, lostLane: 'control' });
    const { peerRequests, reachability } = metadataOn(sender!);
    void peerRequests.call(receiver!.id, UNUSED_KIND, new Uint8Array(3_000 * BYTES_PER_MS), 5_000);
    await world.clock.advance(2_500);
    expect(reachability.silentNodes).to.deep.equal([]);
    await world.clock.advance(2_500);
    expect(reachability.silentNodes).to.deep.equal([receiver!.id]);
  });

  it('serves a repeated call between brokers that needs longer than its timeout to arrive', async () => {
    const world = await startCluster();
    const [calls] = world.hosts.map((host) => {
      const { peerRequests: requests, image } = metadataOn(host);
      return brokerCalls<Uint8Array, boolean>(
        {
          self: host.id as number as BrokerId,
          clock: host.node!.serving!.env.clock,
          requests,
          image: () => image,
        },
        {
          kind: UNUSED_KIND,
          timeoutMs: 2_000,
          request: { write: (writer, bytes) => writer.bytes(bytes), read: () => new Uint8Array() },
          response: () => ({ write: () => undefined, read: () => true }),
          handle: () => Promise.resolve(true),
        },
      );
    });
    setLinks(world, { bytesPerMs: BYTES_PER_MS });
    const attempt = () =>
      world.clock.settle(calls!.call(2 as BrokerId, new Uint8Array(2_500 * BYTES_PER_MS)));
    expect(await attempt()).to.include({ error: 'REQUEST_TIMED_OUT' });
    expect(await attempt()).to.equal(true);
  });

  it('keeps its leader and brokers for five minutes with a round trip of 80 ms and 1 % loss', async () => {
    const world = await startCluster();
    world.network.roundTripMs = 80;
    setLinks(world, { retransmitOneIn: 100 });
    await expectNoFailover(world, async () => {
      for (let round = 0; round < 10; round++) {
        await createTopics(world, followerIn(world), `round-${round}`, 1);
        await world.clock.advance(30_000);
      }
    });
  });
});
