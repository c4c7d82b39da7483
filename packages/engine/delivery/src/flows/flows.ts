// The flows of the queues whose event logs this broker leads.
//
// Contract: create it before the replica manager opens its partitions, and add it to their retention floors.

import { constant } from '@tidemark/codec';
import {
  failure,
  isFailure,
  isTopicId,
  type Failure,
  type Offset,
  type PartitionIndex,
} from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import {
  brokerCalls,
  type BrokerCalls,
  type CallContext,
  type LeadershipListener,
  type Partition,
  type RecordRemovalKind,
  type ReplicaManager,
  type RetentionHolder,
} from '@tidemark/replica';
import type { EventLogs } from '../job-events/event-logs.ts';
import { endedChildrenCodec, type EndedChildren } from './child-relay.ts';
import { FlowLog, type FlowLogOptions } from './flow-log.ts';

export interface FlowsOptions extends FlowLogOptions, CallContext {
  readonly replicas: Pick<ReplicaManager, 'findPartition'>;
  readonly eventLogs: Pick<EventLogs, 'call' | 'logOf'>;
}

const TIMEOUT_MS = 10_000;
const NOT_LEADER = failure(
  'NOT_LEADER_OR_FOLLOWER',
  'this broker does not lead the event log of the parents',
);

export class Flows implements LeadershipListener, RetentionHolder {
  readonly name = 'unfinished flows';
  readonly #options: FlowsOptions;
  readonly #calls: BrokerCalls<EndedChildren, undefined>;
  readonly #led = new Map<Partition, FlowLog>();
  #isClosed = false;

  constructor(options: FlowsOptions) {
    this.#options = options;
    this.#calls = brokerCalls(options, {
      kind: requestKinds.flows,
      timeoutMs: TIMEOUT_MS,
      request: endedChildrenCodec,
      response: () => constant(undefined),
      handle: (ended) => this.#receive(ended),
    });
  }

  began(partition: Partition): void {
    if (this.#isClosed || !this.#isEventLog(partition)) return;
    this.ended(partition);
    this.#led.set(partition, new FlowLog(partition, this.#options, (ended) => this.#send(ended)));
  }

  ended(partition: Partition): void {
    this.#led.get(partition)?.close();
    this.#led.delete(partition);
  }

  /** Followers follow the log start offset of their leader. */
  neededFrom(partition: Partition, from: Offset, removal: RecordRemovalKind): number {
    if (removal === 'compaction' || !this.#isEventLog(partition)) return Infinity;
    return this.#led.get(partition)?.neededFrom ?? from;
  }

  close(): void {
    this.#isClosed = true;
    for (const partition of this.#led.keys()) this.ended(partition);
  }

  #isEventLog({ topic }: Partition): boolean {
    return this.#options.image().queueOwning(topic)?.role === 'job-events';
  }

  /** The event log of the queue that has this topic. */
  #logOf({ topicId }: EndedChildren) {
    const { image, eventLogs } = this.#options;
    const queue = image().topicById(topicId)?.name;
    const logId = queue === undefined ? undefined : eventLogs.logOf(queue);
    return logId && image().topicById(logId);
  }

  /** Children whose parents' queue was deleted are not reported. */
  async #send(ended: EndedChildren): Promise<Failure | undefined> {
    if (!isTopicId(ended.topicId)) return undefined;
    const barrier = this.#logOf(ended) === undefined ? await this.#options.readBarrier() : undefined;
    if (isFailure(barrier)) return barrier;
    const log = this.#logOf(ended);
    return log && this.#calls.callLeader(log, 0, ended);
  }

  async #receive(ended: EndedChildren): Promise<Failure | undefined> {
    const topicId = this.#logOf(ended)?.id;
    const partition =
      topicId &&
      this.#options.replicas.findPartition({ topic: undefined, topicId, partition: 0 as PartitionIndex });
    const log = partition === undefined || isFailure(partition) ? undefined : this.#led.get(partition);
    return log === undefined ? NOT_LEADER : log.parents.add(ended);
  }
}
