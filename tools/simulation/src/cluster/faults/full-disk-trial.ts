// Ends some runs, after everything has healed. First the disk of a leader is full, and the other replicas
// must go on without it. Then a second one is full, and producers must be refused. At last, a producer fills
// all disks together. Reads, commits and deletions must go on, and writes must resume when there is room.

import {
  OFFSETS_TOPIC,
  type Failure,
  type NodeId,
  type PartitionIndex,
  type TopicName,
} from '@tidemark/core';
import { NO_GENERATION, NO_MEMBER_ID, type GroupId } from '@tidemark/group';
import { batchOf } from '../loads/record-batch.ts';
import type { SimHost } from '../nodes/sim-host.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import type { PartitionMetadata, SimulatedNode } from '../nodes/simulated-node.ts';

const TOPIC = 'filling' as TopicName;
const FIRST = 0 as PartitionIndex;
const ADDRESS = { topic: TOPIC, topicId: undefined, partition: FIRST };
const VALUE = 'x'.repeat(800);
/** The headroom of a node on a simulated disk, without its small reserve. */
const MARGIN_BYTES = 2 ** 30;
const ROOM_BYTES = 16 * 1024;
const SLICE_MS = 20;
const TIMEOUT_MS = 1_000;
/** A measurement, a heartbeat and the controller's verdict. */
const NOTICED_MS = 3_000;
const WITHIN_MS = 15_000;

/** Resolves with what is wrong, or with undefined. */
type Attempt = (leader: SimulatedNode) => Promise<string | undefined> | string | undefined;

export class FullDiskTrial {
  readonly #world: SimWorld;

  constructor(world: SimWorld) {
    this.#world = world;
  }

  async run(): Promise<void> {
    await this.#until('a new topic', async (node) => {
      if (this.#partition !== undefined) return produce(node);
      await node.createTopic(TOPIC, 1, 3, TIMEOUT_MS);
      return 'it is not known';
    });
    await this.#makeRoom();
    if (this.#world.violations.first !== undefined) return;
    await this.#fillOneByOne();
    await this.#makeRoom();
    await this.#fillTogether();
    await this.#makeRoom();
  }

  get #partition(): PartitionMetadata | undefined {
    return this.#world.furthest()?.partitionsOf(TOPIC)[0];
  }

  get #leader(): SimHost | undefined {
    return this.#world.hosts.find(({ id }) => id === this.#partition?.leader);
  }

  async #fillOneByOne(): Promise<void> {
    const { clock } = this.#world;
    const first = this.#leader!;
    first.leaveSpace(MARGIN_BYTES / 2);
    await clock.advance(NOTICED_MS);
    const endOffset = () => first.node?.replicas?.partition(TOPIC, FIRST)?.log.logEndOffset;
    const before = endOffset();
    await this.#until('a write beside one full disk', produce);
    await this.#until('the full replica to stay behind', () =>
      endOffset() === before ? undefined : 'it copies',
    );
    const { replicas, leader } = this.#partition!;
    const second = replicas.find((id) => id !== leader && id !== first.id) as NodeId;
    this.#world.host(second)!.leaveSpace(MARGIN_BYTES / 2);
    await this.#until('a refusal with two full followers', expectRefusal);
  }

  async #fillTogether(): Promise<void> {
    const { hosts, clock } = this.#world;
    for (const host of hosts) host.leaveSpace(MARGIN_BYTES + ROOM_BYTES);
    await clock.advance(NOTICED_MS / 2);
    await this.#until('a refusal when all disks fill', expectRefusal);
    // Brokers without a replica of the topic coordinate groups, too.
    for (const host of hosts) host.leaveSpace(MARGIN_BYTES / 2);
    await clock.advance(NOTICED_MS);
    await this.#until('all full brokers to serve', (node) => {
      const fenced = hosts.find(({ id }) => node.isFenced(id) === true);
      return fenced && `broker ${fenced.id} is fenced`;
    });
    await this.#until('all records to be readable on full disks', ({ replicas }) => {
      const partition = replicas?.partition(TOPIC, FIRST);
      const isReadable =
        partition?.isLeader === true && partition.highWatermark === partition.log.logEndOffset;
      return isReadable ? undefined : 'they are not committed';
    });
    await this.#until('a commit on full disks', (node) =>
      node.partitionsOf(OFFSETS_TOPIC).length > 0 ? this.#commit() : undefined,
    );
    await this.#until('a deletion on full disks', async ({ replicas }) =>
      errorOf(await replicas?.deleteRecords([{ address: ADDRESS, beforeOffset: undefined }], TIMEOUT_MS)),
    );
  }

  async #makeRoom(): Promise<void> {
    for (const host of this.#world.hosts) host.leaveSpace(Infinity);
    await this.#until('writes to all replicas when there is room', (node) => {
      const isFull = this.#world.hosts.some((host) => host.node?.serving?.node.disk.freeBytes === 0);
      return isFull || this.#partition?.isr.length !== 3 ? 'a replica is full or behind' : produce(node);
    });
  }

  async #commit(): Promise<string | undefined> {
    const groupId = TOPIC as string as GroupId;
    const coordinators = this.#world.hosts.flatMap(({ node }) => node?.groups ?? []);
    const groups = coordinators.find((each) => each.fetchOffsets(groupId, []).ok);
    if (groups === undefined) return 'there is no coordinator';
    const response = await groups.send<'commitOffsets'>({
      type: 'commitOffsets',
      groupId,
      memberId: NO_MEMBER_ID,
      instanceId: undefined,
      generation: NO_GENERATION,
      offsets: [{ topic: TOPIC, partition: FIRST, offset: 1, leaderEpoch: -1, metadata: '' }],
    }).response;
    return response.ok ? undefined : response.message;
  }

  /** Repeats the attempt, and reports a violation unless it succeeds in time. */
  async #until(what: string, attempt: Attempt): Promise<void> {
    const { clock, violations } = this.#world;
    const endMs = clock.monotonicMs() + WITHIN_MS;
    while (violations.first === undefined) {
      const node = this.#leader?.node ?? this.#world.furthest()!;
      const problem = await clock.settle(Promise.resolve(attempt(node)));
      if (problem === undefined) return;
      if (clock.monotonicMs() >= endMs)
        violations.report('full-disk', `the run has waited ${WITHIN_MS} ms for ${what}: ${problem}`);
      await clock.advance(SLICE_MS);
    }
  }
}

const errorOf = (outcomes: readonly { readonly failure?: Failure }[] | undefined): string | undefined =>
  outcomes === undefined ? 'the broker is starting' : outcomes[0]!.failure?.message;

async function produce({ producePath }: SimulatedNode): Promise<string | undefined> {
  const partitions = [{ address: ADDRESS, currentLeaderEpoch: undefined, bytes: batchOf([VALUE], {}) }];
  return errorOf(await producePath?.produce({ acks: 'all', timeoutMs: TIMEOUT_MS, partitions }).outcomes);
}

async function expectRefusal(leader: SimulatedNode): Promise<string | undefined> {
  const error = (await produce(leader)) ?? 'records are accepted';
  return error.includes('disk is full') ? undefined : error;
}
