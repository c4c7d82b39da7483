// What all simulated Kafka clients share: connections, a metadata cache that never returns to an older leader
// epoch (KIP-320), and the lookup of coordinators.

import { errorName, type ErrorName, partitionName } from '@tidemark/core';
import { type Api, kafkaApis } from '@tidemark/kafka';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';
import { type SimPrng } from '../ports/sim-prng.ts';
import { KafkaConnection } from './kafka-connection.ts';
import { type KafkaNetwork } from './kafka-network.ts';

/** A request in which fields may be omitted. */
export type PartialRequest<T> = T extends Uint8Array
  ? T
  : T extends object
    ? { readonly [K in keyof T]?: PartialRequest<T[K]> }
    : T;
/** A response as it is read: it has every field. */
export type DecodedResponse<T> = T extends Uint8Array
  ? T
  : T extends object
    ? { readonly [K in keyof T]-?: DecodedResponse<Exclude<T[K], undefined>> }
    : T;

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export interface Leader {
  readonly topicId: string;
  /** -1: none. */
  readonly broker: number;
  readonly epoch: number;
}

export const coordinatorTypes = { group: 0, transaction: 1 } as const;
/** `request.timeout.ms` */
export const REQUEST_TIMEOUT_MS = 500;
/** `retry.backoff.ms` and `retry.backoff.max.ms` */
export const BACKOFF_MS = 20;
const MAX_BACKOFF_MS = 250;
const METADATA_VERSION = 12;
const FIND_COORDINATOR_VERSION = 4;

/** The backoff after this many failures in a row, in milliseconds (KIP-580). */
export const backoffMs = (failures: number): number => Math.min(MAX_BACKOFF_MS, BACKOFF_MS * 2 ** failures);

/** Undefined for code 0. */
export const errorOf = (code: number): ErrorName | undefined => (code === 0 ? undefined : errorName(code));

export class KafkaClient {
  readonly name: string;
  readonly world: SimWorld;
  readonly prng: SimPrng;
  readonly #network: KafkaNetwork;
  readonly #connections = new Map<number, KafkaConnection>();
  readonly #topics = new Set<string>();
  readonly #leaders = new Map<string, Leader>();
  #refreshing: Promise<void> | undefined;
  #refreshedMs = -Infinity;
  /** Refreshes in a row that found no new leader. */
  #uselessRefreshes = 0;

  constructor(world: SimWorld, network: KafkaNetwork, name: string, prng: SimPrng) {
    this.world = world;
    this.#network = network;
    this.name = name;
    this.prng = prng;
  }

  /** Resolves with undefined if the broker refuses the connection, closes it, or does not respond in time. */
  send<Request, Response>(
    broker: number,
    api: Api<Request, Response>,
    version: number,
    request: PartialRequest<NoInfer<Request>> & object,
    timeoutMs = REQUEST_TIMEOUT_MS,
  ): Promise<DecodedResponse<Response> | undefined> {
    let connection = this.#connections.get(broker);
    if (connection?.isClosed !== false) {
      const stream = this.#network.connect(this.name, broker);
      if (stream === undefined) return this.sleep(1).then(() => undefined);
      connection = new KafkaConnection(this.world, this.name, stream);
      this.#connections.set(broker, connection);
    }
    return connection.send(api as Api<unknown, unknown>, version, request, timeoutMs) as Promise<
      DecodedResponse<Response> | undefined
    >;
  }

  requestsInFlight(broker: number): number {
    return this.#connections.get(broker)?.requestsInFlight ?? 0;
  }

  /** Undefined if no leader is known. Later refreshes include the topic. */
  leaderOf({ topic, partition }: TopicPartition): Leader | undefined {
    this.#topics.add(topic);
    const leader = this.#leaders.get(partitionName(topic, partition));
    return leader !== undefined && leader.broker >= 0 ? leader : undefined;
  }

  /** Uses the leader that an error names (KIP-951). Returns false if it is not newer than the known one. */
  redirect(
    { topic, partition }: TopicPartition,
    { leaderId, leaderEpoch }: { readonly leaderId: number; readonly leaderEpoch: number },
  ): boolean {
    const name = partitionName(topic, partition);
    const known = this.#leaders.get(name);
    if (known === undefined || leaderId < 0 || leaderEpoch <= known.epoch) return false;
    this.#leaders.set(name, { topicId: known.topicId, broker: leaderId, epoch: leaderEpoch });
    return true;
  }

  /** Requests metadata from any broker, at most once per backoff. Resolves after the attempt. */
  refresh(): Promise<void> {
    return (this.#refreshing ??= this.#refresh());
  }

  /** The coordinator according to any broker, or undefined. */
  async findCoordinator(keyType: number, key: string): Promise<number | undefined> {
    const request = { keyType, coordinatorKeys: [key] };
    const response = await this.send(
      this.anyBroker(),
      kafkaApis.findCoordinator,
      FIND_COORDINATOR_VERSION,
      request,
    );
    const found = response?.coordinators[0];
    return found?.errorCode === 0 ? found.nodeId : undefined;
  }

  /** Reports an error after which Java's client would fail. */
  reportFatal(request: string, error: ErrorName, detail: string): void {
    this.world.violations.report(
      'client-refused',
      `${this.name}: ${request} failed with ${error}: ${detail}`,
    );
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.world.clock.after(ms, resolve));
  }

  /** Prefers a broker with an idle connection, like Java's `leastLoadedNode`. */
  anyBroker(): number {
    const idle = [...this.#connections].filter(([, each]) => !each.isClosed && each.requestsInFlight === 0);
    const { hosts } = this.world;
    return idle.length > 0 && !this.prng.chance(3) ? this.prng.pick(idle)[0] : this.prng.pick(hosts).id;
  }

  async #refresh(): Promise<void> {
    const { clock } = this.world;
    await this.sleep(
      Math.max(0, this.#refreshedMs + backoffMs(this.#uselessRefreshes++) - clock.monotonicMs()),
    );
    const request = { topics: [...this.#topics].map((name) => ({ name })), allowAutoTopicCreation: false };
    const response = await this.send(this.anyBroker(), kafkaApis.metadata, METADATA_VERSION, request);
    for (const { name, topicId, partitions } of response?.topics ?? []) {
      for (const { partitionIndex, leaderId, leaderEpoch } of partitions) {
        const key = partitionName(name ?? '', partitionIndex);
        const knownEpoch = this.#leaders.get(key)?.epoch ?? -1;
        if (leaderEpoch < knownEpoch) continue;
        if (leaderEpoch > knownEpoch && leaderId >= 0) this.#uselessRefreshes = 0;
        this.#leaders.set(key, { topicId, broker: leaderId, epoch: leaderEpoch });
      }
    }
    this.#refreshedMs = clock.monotonicMs();
    this.#refreshing = undefined;
  }
}
