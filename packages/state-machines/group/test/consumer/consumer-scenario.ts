// Members of a group with the consumer protocol, and a coordinator with an in-memory log.

import {
  partitionKey,
  parsePartitionKey,
  type ConsumerHeartbeatRequest,
  type ConsumerHeartbeatResponse,
  type GroupId,
  type GroupReply,
  type GroupRequest,
  type GroupSettings,
  type PartitionKey,
  type RequestId,
} from '@tidemark/group';
import { Coordinator, timeAt } from '../coordinator.ts';
import { testTopics, topicIdOf, type TestTopic } from './topics.ts';

export const groupId = 'g' as GroupId;

/** Partitions as `orders-0`. */
export function keysOf(names: readonly string[]): ReadonlySet<PartitionKey> {
  return new Set(
    names.map((name) => {
      const dash = name.lastIndexOf('-');
      return partitionKey(topicIdOf(name.slice(0, dash)), Number(name.slice(dash + 1)));
    }),
  );
}

export function namesOf(keys: Iterable<PartitionKey>): readonly string[] {
  return [...keys]
    .map((key) => {
      const { topicId, partition } = parsePartitionKey(key);
      return `${topicId.slice(0, 20).replace(/-+$/, '')}-${partition}`;
    })
    .sort();
}

type Fields = Partial<Omit<ConsumerHeartbeatRequest, 'owned' | 'memberId' | 'instanceId'>> & {
  readonly owned?: readonly string[];
  readonly instance?: string;
};

export class ConsumerScenario {
  nowMs = 0;
  coordinator: Coordinator;
  #topics: Readonly<Record<string, TestTopic>> = {};
  readonly #settings: Partial<GroupSettings>;
  readonly #replies = new Map<number, GroupReply['response']>();
  #nextId = 1;

  constructor(topics: Readonly<Record<string, TestTopic>>, settings: Partial<GroupSettings> = {}) {
    this.#settings = settings;
    this.coordinator = this.#open([]);
    this.setTopics(topics);
  }

  #open(log: Coordinator['log']): Coordinator {
    const reply = ({ requestId, response }: GroupReply): void => {
      this.#replies.set(requestId, response);
    };
    return new Coordinator({ reply }, this.nowMs, this.#settings, log);
  }

  /** Another broker takes over. It has the committed records. */
  failOver(): void {
    const { log, highWatermark } = this.coordinator;
    this.coordinator.resign(this.nowMs);
    this.coordinator = this.#open(log.slice(0, highWatermark));
    this.setTopics(this.#topics);
  }

  setTopics(topics: Readonly<Record<string, TestTopic>>, changed?: readonly string[]): void {
    this.#topics = topics;
    const { shard } = this.coordinator;
    shard.useTopics(testTopics(topics), changed && new Set(changed));
    this.coordinator.take(shard.updateTopics(timeAt(this.nowMs)), this.nowMs);
  }

  aclsChanged(): void {
    const { shard } = this.coordinator;
    shard.permissionsChanged();
    this.coordinator.take(shard.updateTopics(timeAt(this.nowMs)), this.nowMs);
  }

  /** Returns the ID of the request. */
  send(request: Record<string, unknown> & { readonly type: GroupRequest['type'] }): number {
    const requestId = this.#nextId++ as RequestId;
    this.coordinator.handle({ groupId, ...request, requestId } as unknown as GroupRequest, this.nowMs);
    return requestId;
  }

  /** Sends a heartbeat that may wait for news. */
  beat(member: string, memberEpoch: number, { owned, instance, ...fields }: Fields = {}): number {
    const joining = memberEpoch === 0 ? { topics: ['orders'], rebalanceTimeoutMs: 60_000 } : {};
    return this.send({
      type: 'consumerHeartbeat',
      memberId: member,
      instanceId: instance,
      memberEpoch,
      clientId: 'c',
      clientHost: 'h',
      maxWaitMs: 5_000,
      mayDescribe: () => true,
      owned: owned && keysOf(owned),
      ...joining,
      ...fields,
    });
  }

  respond(id: number): GroupReply['response'] | undefined {
    return this.#replies.get(id);
  }

  /** `EPOCH: PARTITIONS`, the error, or `waiting`. */
  responseText(id: number): string {
    const response = this.respond(id) as ConsumerHeartbeatResponse | undefined;
    if (response === undefined) return 'waiting';
    if (!response.ok) return response.error;
    const { memberEpoch, assignment } = response;
    return `${memberEpoch}: ${assignment === undefined ? 'unchanged' : namesOf(assignment).join(' ')}`;
  }

  advance(ms: number): void {
    const until = this.nowMs + ms;
    while (this.coordinator.nextDeadlineMs <= until) {
      this.nowMs = Math.max(this.nowMs, this.coordinator.nextDeadlineMs);
      this.coordinator.tick(this.nowMs);
    }
    this.nowMs = until;
  }

  get state(): string {
    const described = this.coordinator.shard.describe(groupId);
    return described.ok ? described.group.state : described.error;
  }
}
