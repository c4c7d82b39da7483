// The requests of a classic group member in Kafka's protocol. Errors after which Java's consumer would throw
// an exception are violations.

import { type ErrorName, OFFSETS_TOPIC, coordinatorPartitionFor } from '@tidemark/core';
import { kafkaApis } from '@tidemark/kafka';
import { type GroupClientOptions } from '../cluster/loads/group-client.ts';
import {
  type GroupRequests,
  type GroupResponse,
  type JoinResult,
  type Member,
  PROTOCOL,
  PROTOCOL_TYPE,
  REBALANCE_TIMEOUT_MS,
  SESSION_TIMEOUT_MS,
} from '../cluster/loads/group-requests.ts';
import { backoffMs, coordinatorTypes, errorOf, type KafkaClient } from './kafka-client.ts';

const versions = { JoinGroup: 9, SyncGroup: 5, Heartbeat: 4, OffsetCommit: 9, OffsetFetch: 8 };
type RequestName = keyof typeof versions;

const MOVED: readonly ErrorName[] = ['NOT_COORDINATOR', 'COORDINATOR_NOT_AVAILABLE'];
const REJOIN: readonly ErrorName[] = [
  'REBALANCE_IN_PROGRESS',
  'UNKNOWN_MEMBER_ID',
  'ILLEGAL_GENERATION',
  'FENCED_INSTANCE_ID',
];
/** The errors that Java's consumer expects. */
const expected: Readonly<Record<RequestName, readonly ErrorName[]>> = {
  JoinGroup: [...MOVED, ...REJOIN, 'MEMBER_ID_REQUIRED', 'COORDINATOR_LOAD_IN_PROGRESS'],
  SyncGroup: [...MOVED, ...REJOIN],
  Heartbeat: [...MOVED, ...REJOIN],
  OffsetCommit: [
    ...MOVED,
    ...REJOIN,
    'COORDINATOR_LOAD_IN_PROGRESS',
    'REQUEST_TIMED_OUT',
    'UNKNOWN_TOPIC_OR_PARTITION',
  ],
  OffsetFetch: [...MOVED, 'COORDINATOR_LOAD_IN_PROGRESS'],
};

export class KafkaGroupRequests implements GroupRequests {
  readonly canArriveLate = true;
  readonly #client: KafkaClient;
  readonly #options: GroupClientOptions;
  #coordinator: number | undefined;
  /** Lookups of the coordinator since the last response without an error. */
  #lookups = 0;

  constructor(client: KafkaClient, options: GroupClientOptions) {
    this.#client = client;
    this.#options = options;
  }

  restart(): void {
    this.#coordinator = undefined;
  }

  stopFaults(): void {
    // The workload's network injects the faults.
  }

  async join(memberId: string): Promise<GroupResponse<JoinResult>> {
    const request = {
      ...this.#identity(memberId),
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      protocolType: PROTOCOL_TYPE,
      protocols: [PROTOCOL],
    };
    const joined = await this.#call((broker) =>
      this.#client.send(broker, kafkaApis.joinGroup, versions.JoinGroup, request, 2 * REBALANCE_TIMEOUT_MS),
    );
    if (joined === undefined) return undefined;
    const failed = this.#errorOf('JoinGroup', joined.errorCode);
    if (failed !== undefined) return { error: failed.error, memberId: joined.memberId };
    const assigns = joined.leader === joined.memberId && !joined.skipAssignment;
    const toAssign = assigns ? joined.members.map((each) => each.memberId) : undefined;
    return { memberId: joined.memberId, generation: joined.generationId, toAssign };
  }

  async sync(
    { memberId, generation }: Member,
    assignments: ReadonlyMap<string, Uint8Array>,
  ): Promise<GroupResponse<{ readonly assignment: Uint8Array }>> {
    const request = {
      ...this.#identity(memberId),
      generationId: generation,
      protocolType: PROTOCOL_TYPE,
      protocolName: PROTOCOL.name,
      assignments: [...assignments].map(([to, assignment]) => ({ memberId: to, assignment })),
    };
    const synced = await this.#call((broker) =>
      this.#client.send(broker, kafkaApis.syncGroup, versions.SyncGroup, request, 2 * REBALANCE_TIMEOUT_MS),
    );
    return synced && (this.#errorOf('SyncGroup', synced.errorCode) ?? { assignment: synced.assignment });
  }

  async heartbeat({ memberId, generation }: Member): Promise<GroupResponse> {
    const request = { ...this.#identity(memberId), generationId: generation };
    const response = await this.#call((broker) =>
      this.#client.send(broker, kafkaApis.heartbeat, versions.Heartbeat, request),
    );
    return response && (this.#errorOf('Heartbeat', response.errorCode) ?? {});
  }

  async fetchOffset(partition: number): Promise<GroupResponse<{ readonly offset: number }>> {
    const { group, topic } = this.#options;
    const request = {
      groups: [{ groupId: group, topics: [{ name: topic, partitionIndexes: [partition] }] }],
    };
    const response = await this.#call((broker) =>
      this.#client.send(broker, kafkaApis.offsetFetch, versions.OffsetFetch, request),
    );
    if (response === undefined) return undefined;
    const { errorCode, topics } = response.groups[0]!;
    const found = topics[0]?.partitions[0];
    return this.#errorOf('OffsetFetch', errorCode || found!.errorCode) ?? { offset: found!.committedOffset };
  }

  async commitOffset(
    { memberId, generation }: Member,
    partition: number,
    offset: number,
  ): Promise<GroupResponse> {
    const request = {
      ...this.#identity(memberId),
      generationIdOrMemberEpoch: generation,
      topics: [
        { name: this.#options.topic, partitions: [{ partitionIndex: partition, committedOffset: offset }] },
      ],
    };
    const response = await this.#call((broker) =>
      this.#client.send(broker, kafkaApis.offsetCommit, versions.OffsetCommit, request),
    );
    return response && (this.#errorOf('OffsetCommit', response.topics[0]!.partitions[0]!.errorCode) ?? {});
  }

  #identity(memberId: string) {
    return { groupId: this.#options.group, memberId, groupInstanceId: this.#options.instance ?? null };
  }

  async #call<Response>(
    send: (broker: number) => Promise<Response | undefined>,
  ): Promise<Response | undefined> {
    this.#coordinator ??= await this.#findCoordinator();
    const response = this.#coordinator === undefined ? undefined : await send(this.#coordinator);
    if (response === undefined) this.#coordinator = undefined;
    return response;
  }

  /**
   * FindCoordinator has no epoch, so a broker with old metadata can name a deposed coordinator, which serves
   * old offsets. That is a flaw of the protocol, so the member accepts only a coordinator that its metadata
   * confirms.
   */
  async #findCoordinator(): Promise<number | undefined> {
    const client = this.#client;
    const { group, coordinators } = this.#options;
    const partition = { topic: OFFSETS_TOPIC, partition: coordinatorPartitionFor(group, coordinators) };
    await client.sleep(backoffMs(this.#lookups++));
    const found = await client.findCoordinator(coordinatorTypes.group, group);
    if (found !== undefined && client.leaderOf(partition)?.broker !== found) await client.refresh();
    return client.leaderOf(partition)?.broker === found ? found : undefined;
  }

  #errorOf(request: RequestName, code: number): { readonly error: ErrorName } | undefined {
    const error = errorOf(code);
    if (error === undefined) {
      this.#lookups = 0;
      return undefined;
    }
    if (!expected[request].includes(error)) this.#client.reportFatal(request, error, this.#options.group);
    if (MOVED.includes(error) || error === 'REQUEST_TIMED_OUT') this.#coordinator = undefined;
    return { error };
  }
}
