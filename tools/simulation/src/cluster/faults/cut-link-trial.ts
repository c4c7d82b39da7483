// Ends some runs, after everything has healed. One link is cut and stays so, in one direction or both. Soon
// every broker must reach the leaders again, without a fencing, and from then on no leader may move.

import type { NodeId, PartitionIndex, TopicName } from '@tidemark/core';
import type { SimPrng } from '../../ports/sim-prng.ts';
import { partitionStatesOf } from '../checkers/replica-checks.ts';
import { batchOf } from '../loads/record-batch.ts';
import type { SimHost } from '../nodes/sim-host.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import { shuffle } from '../shuffle.ts';
import { waitUntilAllBrokersServe } from './reachability-trial.ts';

/** This topic has replicas at both ends and on a third broker, and needs all of them. */
const WIDE_TOPIC = 'cut-link' as TopicName;
/** This topic has replicas only at both ends, and needs one. */
const NARROW_TOPIC = 'cut-link-ends' as TopicName;
const TOPICS = [WIDE_TOPIC, NARROW_TOPIC];
/** The limits in multiples of `broker.unreachable.timeout.ms`. With its default, they are 6 and 9.6 s. */
const RECOVERY_TIMEOUTS = 5;
const CONTROLLER_RECOVERY_TIMEOUTS = 8;
const UNUSED_KIND = 255;
const STEP_MS = 500;

const metadataOn = ({ node }: SimHost) => node!.serving!.node.metadata;

/** `timeoutMs` is `broker.unreachable.timeout.ms`. */
export async function runCutLinkTrial(world: SimWorld, prng: SimPrng, timeoutMs: number): Promise<void> {
  const { clock, network, violations } = world;
  if (timeoutMs === 0 || violations.first !== undefined) return;
  // A session whose heartbeats were lost in the last faults can still expire.
  await clock.advance(2 * STEP_MS);
  await waitUntilAllBrokersServe(world);
  const controller = world.leader();
  // Earlier faults may have left two voters, whose link the quorum needs.
  if (controller === undefined || world.voters().length < 3) return;
  const [one, other, third] = shuffle(world.hosts, prng) as [SimHost, SimHost, SimHost];
  const report = (what: string): void =>
    violations.report('cut-link', `the link from node ${one.id} to node ${other.id} is cut, and ${what}`);
  await clock.settle(createTopics(controller, one.id, other.id, third.id));
  await clock.advance(STEP_MS);

  const isAtController = [one, other].includes(controller);
  const limitMs = timeoutMs * (isAtController ? CONTROLLER_RECOVERY_TIMEOUTS : RECOVERY_TIMEOUTS);
  network.block(one.id, other.id);
  if (isAtController || prng.chance(2)) network.block(other.id, one.id);
  if (isAtController) clock.after(timeoutMs / 4, () => extendSessions(controller, limitMs));
  const waiting = new Set<string>();
  const expectEnd = (what: string, work: Promise<unknown>): void => {
    waiting.add(what);
    void work.then(() => waiting.delete(what));
  };
  expectEnd('a call', metadataOn(one).peerRequests.call(other.id, UNUSED_KIND, new Uint8Array(0), 60_000));
  expectEnd('a write', writeEverywhere(world, 60_000));
  await clock.advance(limitMs);
  for (const what of waiting) report(`${what} still waits after ${limitMs} ms`);
  if (!(await clock.settle(writeEverywhere(world, STEP_MS)))) report('a write has failed');

  const state = (): string =>
    JSON.stringify([world.leader()?.id, TOPICS.map((topic) => partitionStatesOf(world, topic))]);
  const settled = state();
  await clock.settle(third.node!.electPreferred(STEP_MS));
  await clock.advance(limitMs);
  if (state() !== settled) report(`${settled} has become ${state()}`);
  network.heal();
}

/** In proportion to the timeout of the probes, the sessions of a server are longer than simulated ones. */
function extendSessions(controller: SimHost, byMs: number): void {
  const { image, sessions, listening } = metadataOn(controller);
  for (const { id, epoch } of image.brokers()) sessions.touch(id, epoch, listening.monotonicMs() + byMs);
}

function createTopics(via: SimHost, one: NodeId, other: NodeId, third: NodeId): Promise<unknown> {
  const topic = (name: string, minInSync: number, ...further: readonly NodeId[]) => ({
    name,
    partitionCount: 0,
    replicationFactor: 0,
    assignments: [
      { partition: 0, replicas: [one, other, ...further] },
      { partition: 1, replicas: [other, one, ...further] },
    ],
    configs: new Map([['min.insync.replicas', String(minInSync)]]),
  });
  const topics = [topic(WIDE_TOPIC, 3, third), topic(NARROW_TOPIC, 1)];
  return metadataOn(via).submit({ type: 'createTopics', topics, validateOnly: false }, 2 * STEP_MS);
}

/** Writes to each partition once, and returns whether all writes were acknowledged. */
async function writeEverywhere(world: SimWorld, timeoutMs: number): Promise<boolean> {
  const writes = TOPICS.flatMap((topic) =>
    partitionStatesOf(world, topic).map(async ({ partition, leader }) => {
      const address = { topic, topicId: undefined, partition: partition as PartitionIndex };
      const partitions = [{ address, currentLeaderEpoch: undefined, bytes: batchOf(['x'], {}) }];
      const path = world.host(leader as NodeId)?.node?.producePath;
      const outcomes = await path?.produce({ acks: 'all', timeoutMs, partitions }).outcomes;
      return outcomes !== undefined && outcomes[0]!.failure === undefined;
    }),
  );
  return writes.length > 0 && (await Promise.all(writes)).every(Boolean);
}
