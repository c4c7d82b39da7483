// Selects the broker from which a partition is fetched: its leader, the follower that the leader has named
// (KIP-392), or any replica while it has no leader. Consumers without `client.rack` always use the leader.
import type { Clock } from '@tidemark/core';
import type { Leader, PartitionInfo } from '../metadata/cluster-info.ts';
import type { ClusterMetadata } from '../metadata/cluster-metadata.ts';
import type { ConsumerPartition } from './consumer-partition.ts';

/** How long a follower is avoided after a failure. Trying a silent one again can cost the consumer 2 s. */
const AVOID_MS = { broken: 1_000, silent: 10_000 } as const;

export class ReadReplicas {
  readonly rack: string | undefined;
  readonly #metadata: ClusterMetadata;
  readonly #clock: Clock;
  readonly #preferred = new WeakMap<
    ConsumerPartition,
    { readonly id: number; readonly leaderEpoch: number }
  >();
  /**
   * The number of rejected fetches per partition. While a partition has no leader, each rejection moves it on
   * to the next replica.
   */
  readonly #rejections = new WeakMap<ConsumerPartition, number>();
  readonly #avoidedUntilMs = new Map<number, number>();

  constructor(rack: string | undefined, metadata: ClusterMetadata, clock: Clock) {
    this.rack = rack;
    this.#metadata = metadata;
    this.#clock = clock;
  }

  /** Returns the broker to fetch the partition from, or undefined if no broker can serve it. */
  select(partition: ConsumerPartition, info: PartitionInfo): Leader | undefined {
    const leader = this.#metadata.leader(partition.topic, partition.partition);
    if (this.rack === undefined) return leader;
    if (info.leaderId < 0) return this.#anyReplica(partition, info);
    this.#rejections.delete(partition);
    const preferred = this.#preferred.get(partition);
    const follower = preferred?.leaderEpoch === info.leaderEpoch ? this.#available(preferred.id) : undefined;
    if (follower === undefined) this.#preferred.delete(partition);
    return follower ?? leader;
  }

  redirected(partition: ConsumerPartition, id: number): void {
    this.#preferred.set(partition, { id, leaderEpoch: partition.pushEpoch });
    if (this.#live(id) === undefined) this.#metadata.refreshSoon();
  }

  rejected(partition: ConsumerPartition): void {
    this.#preferred.delete(partition);
    this.#rejections.set(partition, (this.#rejections.get(partition) ?? 0) + 1);
  }

  avoid(id: number, reason: keyof typeof AVOID_MS): void {
    this.#avoidedUntilMs.set(id, this.#clock.monotonicMs() + AVOID_MS[reason]);
  }

  #anyReplica(partition: ConsumerPartition, { replicas }: PartitionInfo): Leader | undefined {
    const distance = ({ id }: Leader): number => (this.#live(id)?.rack === this.rack ? 0 : 1);
    const candidates = replicas
      .flatMap((id) => this.#available(id) ?? [])
      .sort((one, other) => distance(one) - distance(other));
    return candidates[(this.#rejections.get(partition) ?? 0) % candidates.length];
  }

  #available(id: number): Leader | undefined {
    if (this.#clock.monotonicMs() < (this.#avoidedUntilMs.get(id) ?? -Infinity)) return undefined;
    const address = this.#live(id) && this.#metadata.address(id);
    return address === undefined ? undefined : { id, address };
  }

  #live(id: number) {
    return this.#metadata.brokers.find((broker) => broker.id === id && !broker.fenced);
  }
}
