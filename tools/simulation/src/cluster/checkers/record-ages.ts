// Bounds the age that any node can ascribe to the records of a partition. It uses only the growth of the logs
// and the errors of the nodes' clocks, and nothing that the logs know about times.

import type { PartitionIndex } from '@tidemark/core';
import type { SimWorld } from '../nodes/sim-world.ts';

export class RecordAges {
  readonly #world: SimWorld;
  readonly #topic: string;
  readonly #partition: PartitionIndex;
  /** Records at or above `end` were written after `atMs`, in monotonic time. Both only grow. */
  readonly #ends: { readonly atMs: number; end: number }[] = [];
  /** For each node, the index in `#ends` at which its replica was last open. */
  readonly #lastSeen = new Map<number, number>();
  /** The lowest and the highest error that the cluster time of any node has had, in ms. */
  #behindMs = 0;
  #aheadMs = 0;

  constructor(world: SimWorld, topic: string, partition: number) {
    this.#world = world;
    this.#topic = topic;
    this.#partition = partition as PartitionIndex;
  }

  /** The highest end offset that any replica has had. */
  get end(): number {
    return this.#ends.at(-1)?.end ?? 0;
  }

  /** Call this every few milliseconds, and before `endOfOlder`. */
  observe(): void {
    const { clock, hosts } = this.#world;
    const now = this.#ends.push({ atMs: clock.monotonicMs(), end: this.end }) - 1;
    for (const host of hosts) {
      const { replicas, serving } = host.node ?? {};
      const end = replicas?.partition(this.#topic, this.#partition)?.localLog.nextOffset;
      if (end !== undefined) this.#saw(host.id, end, now);
      if (serving === undefined) continue;
      const errorMs = host.clusterWallMs() - clock.wallMs();
      this.#behindMs = Math.min(this.#behindMs, errorMs);
      this.#aheadMs = Math.max(this.#aheadMs, errorMs);
    }
  }

  /** No node can take a record at or above the returned offset for older than `ageMs`. */
  endOfOlder(ageMs: number): number {
    const writtenMs = this.#world.clock.monotonicMs() - ageMs + this.#aheadMs - this.#behindMs;
    const before = this.#ends.findLastIndex(({ atMs }) => atMs < writtenMs);
    return this.#ends[before + 1]?.end ?? this.end;
  }

  /** A node that was down may have written its last records just after it was seen. */
  #saw(node: number, end: number, now: number): void {
    const from = (this.#lastSeen.get(node) ?? now - 1) + 1;
    this.#lastSeen.set(node, now);
    if (end > this.end) for (const sample of this.#ends.slice(from)) sample.end = end;
  }
}
