// A member of a consumer group that speaks the Kafka protocol, with every API in the offered version that is
// nearest to `level`.

import { errorName, type PartitionIndex } from '@tidemark/core';
import { decodeAssignment, encodeAssignment, encodeSubscription } from '@tidemark/group';
import * as messages from '../src/generated/apis.ts';
import type { Api, RequestOf, ResponseOf } from '../src/wire/api.ts';
import type { KafkaClient } from './kafka-client.ts';

export const subscriptionTo = (...topics: string[]): Buffer =>
  Buffer.from(
    encodeSubscription({ topics, userData: undefined, ownedPartitions: [], generation: -1, rack: undefined }),
  );

export const assignmentOf = (topic: string, ...partitions: number[]): Buffer =>
  Buffer.from(
    encodeAssignment({
      partitions: partitions.map((partition) => ({ topic, partition: partition as PartitionIndex })),
      userData: undefined,
    }),
  );

/**
 * Sends a request in the offered version that is nearest to `level`. Fields that the version lacks are not
 * sent.
 */
export function sendAt<Request, Response>(
  client: KafkaClient,
  level: number,
  api: Api<Request, Response>,
  request: Partial<Request>,
): Promise<Response> {
  const [first, last] = api.versions;
  return client.send(api, Math.min(last, Math.max(first, level)), request);
}

/** Errors of a coordinator that is still loading, which clients retry. */
const LOADING = ['COORDINATOR_LOAD_IN_PROGRESS', 'COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR'];

export const isLoading = (code: number): boolean => LOADING.includes(errorName(code));

export class KafkaMember {
  readonly client: KafkaClient;
  readonly level: number;
  readonly groupId: string;
  readonly groupInstanceId: string | null;
  memberId = '';
  generationId = -1;

  constructor(client: KafkaClient, level: number, groupId: string, groupInstanceId: string | null = null) {
    this.client = client;
    this.level = level;
    this.groupId = groupId;
    this.groupInstanceId = groupInstanceId;
  }

  send<Request, Response>(api: Api<Request, Response>, request: Partial<Request>): Promise<Response> {
    return sendAt(this.client, this.level, api, request);
  }

  joinOnce(
    rest: Partial<RequestOf<typeof messages.joinGroup>> = {},
  ): Promise<ResponseOf<typeof messages.joinGroup>> {
    const { groupId, memberId, groupInstanceId } = this;
    return this.send(messages.joinGroup, {
      groupId,
      memberId,
      groupInstanceId,
      sessionTimeoutMs: 60_000,
      rebalanceTimeoutMs: 60_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: subscriptionTo('orders') }],
      ...rest,
    });
  }

  /**
   * Joins as a client does: with the ID that the coordinator assigns, and again while the coordinator is
   * loading.
   */
  async join(): Promise<ResponseOf<typeof messages.joinGroup>> {
    for (;;) {
      const joined = await this.joinOnce();
      if (isLoading(joined.errorCode)) continue;
      this.memberId = joined.memberId;
      if (errorName(joined.errorCode) === 'MEMBER_ID_REQUIRED') continue;
      this.generationId = joined.generationId ?? -1;
      return joined;
    }
  }

  /**
   * Returns the assigned partitions, or the name of the error. Only the leader sends `partitions`, by member
   * ID.
   */
  async sync(
    partitions: Readonly<Record<string, readonly number[]>> = {},
  ): Promise<readonly number[] | string> {
    const { groupId, memberId, groupInstanceId, generationId } = this;
    const synced = await this.send(messages.syncGroup, {
      groupId,
      memberId,
      groupInstanceId,
      generationId,
      protocolType: 'consumer',
      protocolName: 'range',
      assignments: Object.entries(partitions).map(([id, indexes]) => ({
        memberId: id,
        assignment: assignmentOf('orders', ...indexes),
      })),
    });
    if (synced.errorCode !== 0) return errorName(synced.errorCode);
    const decoded = decodeAssignment(synced.assignment);
    return decoded.ok ? decoded.assignment.partitions.map(({ partition }) => partition) : decoded.message;
  }

  async heartbeat(): Promise<string> {
    const { groupId, memberId, groupInstanceId, generationId } = this;
    const request = { groupId, memberId, groupInstanceId, generationId };
    const { errorCode } = await this.send(messages.heartbeat, request);
    return errorCode === 0 ? 'ok' : errorName(errorCode);
  }

  /** Resolves when the group rebalances. */
  async isRequested(): Promise<void> {
    let reported = 'ok';
    while (reported === 'ok') reported = await this.heartbeat();
    if (reported !== 'REBALANCE_IN_PROGRESS') throw new Error(reported);
  }

  /** Leaves the group. Returns the error codes of the response and of the member. */
  async leave(): Promise<readonly number[]> {
    const { groupId, memberId, groupInstanceId } = this;
    const left = await this.send(messages.leaveGroup, {
      groupId,
      memberId,
      members: [{ memberId, groupInstanceId, reason: 'done' }],
    });
    return [left.errorCode, ...left.members.map(({ errorCode }) => errorCode)];
  }
}
