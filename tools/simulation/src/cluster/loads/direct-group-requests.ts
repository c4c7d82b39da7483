// Group requests that call the coordinator directly. Single requests and responses are delayed and lost.

import type { GroupCoordinator } from '@tidemark/coordinators';
import { OFFSETS_TOPIC, coordinatorPartitionFor, type PartitionIndex } from '@tidemark/core';
import type { Generation, GroupId, InstanceId, MemberId } from '@tidemark/group';
import type { Partition } from '@tidemark/replica';
import type { SimPrng } from '../../ports/sim-prng.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import type { GroupClientOptions } from './group-client.ts';
import {
  type GroupRequests,
  type GroupResponse,
  type JoinResult,
  type Member,
  PROTOCOL,
  PROTOCOL_TYPE,
  REBALANCE_TIMEOUT_MS,
  SESSION_TIMEOUT_MS,
} from './group-requests.ts';
import { leaderOf } from './record-client.ts';

const MAX_DELAY_MS = 3;

export class DirectGroupRequests implements GroupRequests {
  readonly canArriveLate = false;
  readonly #world: SimWorld;
  readonly #options: GroupClientOptions;
  readonly #prng: SimPrng;
  /** The coordinator's leader epoch. The client does not return to an older coordinator. */
  #leaderEpoch = -1;
  #faultsStopped = false;

  constructor(world: SimWorld, options: GroupClientOptions, prng: SimPrng) {
    this.#world = world;
    this.#options = options;
    this.#prng = prng;
  }

  restart(): void {
    this.#leaderEpoch = -1;
  }

  stopFaults(): void {
    this.#faultsStopped = true;
  }

  async join(memberId: string): Promise<GroupResponse<JoinResult>> {
    const { group, instance } = this.#options;
    const joined = await this.#call(2 * REBALANCE_TIMEOUT_MS, (groups) =>
      groups.send<'join'>({
        type: 'join',
        groupId: group as GroupId,
        memberId: memberId as MemberId,
        newMemberId: groups.newMemberId(instance ?? group),
        instanceId: instance as InstanceId | undefined,
        clientId: 'simulated',
        clientHost: '',
        sessionTimeoutMs: SESSION_TIMEOUT_MS,
        rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
        protocolType: PROTOCOL_TYPE,
        protocols: [PROTOCOL],
        reason: undefined,
      }),
    );
    if (joined?.ok !== true) return joined;
    const assigns = joined.leader === joined.memberId && !joined.skipAssignment;
    const toAssign = assigns ? joined.members.map((each) => each.memberId) : undefined;
    return { memberId: joined.memberId, generation: joined.generation, toAssign };
  }

  sync(
    member: Member,
    assignments: ReadonlyMap<string, Uint8Array>,
  ): Promise<GroupResponse<{ readonly assignment: Uint8Array }>> {
    return this.#call(2 * REBALANCE_TIMEOUT_MS, (groups) =>
      groups.send<'sync'>({
        type: 'sync',
        ...this.#identity(member),
        protocolType: undefined,
        protocol: undefined,
        assignments: assignments as ReadonlyMap<MemberId, Uint8Array>,
      }),
    );
  }

  heartbeat(member: Member): Promise<GroupResponse> {
    return this.#call(this.#options.link.timeoutMs, (groups) =>
      groups.send<'heartbeat'>({ type: 'heartbeat', ...this.#identity(member) }),
    );
  }

  async fetchOffset(partition: number): Promise<GroupResponse<{ readonly offset: number }>> {
    const { group, topic, link } = this.#options;
    const partitions = [{ topic, partition: partition as PartitionIndex }];
    const response = await this.#call(link.timeoutMs, (groups) => ({
      response: Promise.resolve(groups.fetchOffsets(group as GroupId, partitions)),
      cancel: () => undefined,
    }));
    return response?.ok === true ? { offset: response.offsets[0]!.committed?.offset ?? -1 } : response;
  }

  async commitOffset(member: Member, partition: number, offset: number): Promise<GroupResponse> {
    const { topic, link } = this.#options;
    const response = await this.#call(link.timeoutMs, (groups, offsetsLog) => {
      const checkReplicated = this.#expectReplication(offsetsLog);
      const pending = groups.send<'commitOffsets'>({
        type: 'commitOffsets',
        ...this.#identity(member),
        offsets: [{ topic, partition: partition as PartitionIndex, offset, leaderEpoch: -1, metadata: '' }],
      });
      void pending.response.then((sent) => {
        if (sent.ok && sent.partitions[0]!.outcome.ok) checkReplicated();
      });
      return pending;
    });
    return response?.ok === true ? response.partitions[0]!.outcome : response;
  }

  /**
   * Returns the check for the acknowledgement of a commit that is sent now. Its record will be at the current
   * end of the log or later, so the high watermark must have passed that offset by then. A member would
   * notice an early acknowledgement only if the coordinator failed within the next few milliseconds.
   */
  #expectReplication(offsetsLog: Partition | undefined): () => void {
    const [leading, lowestOffset = 0] = [offsetsLog?.leading, offsetsLog?.log.logEndOffset];
    return () => {
      if (leading === undefined || leading.isClosed || leading.highWatermark > lowestOffset) return;
      this.#world.violations.report(
        'commit-not-replicated',
        `group ${this.#options.group}: a commit at offset ${lowestOffset} or later was acknowledged at the high watermark ${leading.highWatermark}`,
      );
    };
  }

  #identity({ memberId, generation }: Member) {
    const { group, instance } = this.#options;
    return {
      groupId: group as GroupId,
      memberId: memberId as MemberId,
      instanceId: instance as InstanceId | undefined,
      generation: generation as Generation,
    };
  }

  /**
   * Returns undefined if no response arrives in time or no coordinator is known. Later responses are
   * discarded.
   */
  #call<R>(
    timeoutMs: number,
    send: (
      groups: GroupCoordinator,
      offsetsLog: Partition | undefined,
    ) => { readonly response: Promise<R>; cancel(): void },
  ): Promise<R | undefined> {
    const { clock } = this.#world;
    const { group, coordinators, link } = this.#options;
    const trouble = this.#faultsStopped ? 0 : link.trouble;
    const found = leaderOf(
      this.#world,
      OFFSETS_TOPIC,
      coordinatorPartitionFor(group, coordinators),
      this.#prng,
    );
    if (found === undefined || found.place.leaderEpoch < this.#leaderEpoch) return Promise.resolve(undefined);
    this.#leaderEpoch = found.place.leaderEpoch;
    const { host } = found;
    return new Promise((resolve) => {
      let cancel = (): void => undefined;
      const deadlineTimer = clock.after(timeoutMs, () => {
        cancel();
        resolve(undefined);
      });
      if (this.#prng.chance(trouble)) return;
      clock.after(this.#delay(), () => {
        const { node, isPaused } = host;
        const groups = node?.groups;
        if (groups === undefined || isPaused) return;
        const pending = send(
          groups,
          node?.replicas?.partition(OFFSETS_TOPIC, found.place.partition as PartitionIndex),
        );
        cancel = () => pending.cancel();
        void pending.response.then((response) => {
          // Responses from a node that has ended are lost.
          if (host.node !== node || this.#prng.chance(trouble)) return;
          clock.after(this.#delay(), () => {
            deadlineTimer.cancel();
            resolve(response);
          });
        });
      });
    });
  }

  #delay(): number {
    return (this.#prng.below(1_000) * MAX_DELAY_MS) / 1_000;
  }
}
