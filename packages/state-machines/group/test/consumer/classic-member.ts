// A member with the classic protocol that subscribes to `orders`.

import type { PartitionIndex } from '@tidemark/core';
import {
  decodeAssignment,
  encodeAssignment,
  encodeSubscription,
  type JoinResponse,
  type SyncResponse,
} from '@tidemark/group';
import type { ConsumerScenario } from './consumer-scenario.ts';

const topicPartitions = (...partitions: readonly number[]) =>
  partitions.map((partition) => ({ topic: 'orders', partition: partition as PartitionIndex }));

export class ClassicMember {
  readonly story: ConsumerScenario;
  memberId = '';
  generation = -1;
  readonly #name: string;
  readonly #instance: string | undefined;

  constructor(scenario: ConsumerScenario, name: string, instance?: string) {
    this.story = scenario;
    this.#name = name;
    this.#instance = instance;
  }

  /** `owned`: with the cooperative protocol, what the member keeps during a rebalance. */
  join(...owned: readonly number[]): number {
    const subscription = { topics: ['orders'], userData: undefined, rack: undefined };
    const metadata = encodeSubscription({
      ...subscription,
      ownedPartitions: topicPartitions(...owned),
      generation: 1,
    });
    const id = this.story.send({
      type: 'join',
      memberId: this.memberId,
      newMemberId: this.#name,
      instanceId: this.#instance,
      clientId: 'c',
      clientHost: 'h',
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 60_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata }],
      reason: undefined,
    });
    const response = this.story.respond(id) as JoinResponse | undefined;
    if (response?.ok !== false || response.error !== 'MEMBER_ID_REQUIRED') return id;
    this.memberId = response.memberId!;
    return this.join(...owned);
  }

  /** The partitions of the member, or the error of the join or sync. */
  sync(
    join: number,
    leads: readonly (readonly [string, readonly number[]])[] = [],
  ): readonly number[] | string {
    const joined = this.story.respond(join) as JoinResponse | undefined;
    if (joined === undefined) return 'waiting';
    if (!joined.ok) return joined.error;
    this.generation = joined.generation;
    const assignments = new Map(
      leads.map(([id, partitions]) => [
        id,
        encodeAssignment({ partitions: topicPartitions(...partitions), userData: undefined }),
      ]),
    );
    const of = { memberId: this.memberId, instanceId: undefined, generation: joined.generation };
    const id = this.story.send({
      type: 'sync',
      ...of,
      protocolType: 'consumer',
      protocol: 'range',
      assignments,
    });
    const response = this.story.respond(id) as SyncResponse;
    if (!response.ok) return response.error;
    const decoded = decodeAssignment(response.assignment);
    return decoded.ok ? decoded.assignment.partitions.map(({ partition }) => partition) : decoded.error;
  }

  heartbeat(): string {
    const of = { memberId: this.memberId, instanceId: undefined, generation: this.generation };
    const response = this.story.respond(this.story.send({ type: 'heartbeat', ...of }))!;
    return response.ok ? 'ok' : response.error;
  }
}
