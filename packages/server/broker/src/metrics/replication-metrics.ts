// Metrics for the stages of produce requests, ISR changes and reads from followers. The replica manager
// reports each stage once for every request and partition.

import type { BrokerId } from '@tidemark/core';
import type { IsrChange, ProduceStage, ReplicaObserver } from '@tidemark/replica';
import { LatencyHistogram } from './latency-histogram.ts';
import type { PrometheusWriter } from './prometheus-writer.ts';

export class ReplicationMetrics implements ReplicaObserver {
  readonly #stages: Readonly<Record<ProduceStage, LatencyHistogram>> = {
    append: new LatencyHistogram(),
    replicate: new LatencyHistogram(),
    high_watermark: new LatencyHistogram(),
  };
  readonly #followed = new LatencyHistogram();
  #followedBytes = 0;
  #damages = 0;
  readonly #changes: Record<IsrChange, number> = { shrunk: 0, 'shrunk-as-planned': 0, expanded: 0 };
  readonly #redirects = { leader: 0, follower: 0 };
  readonly #rackBytes = { same: 0, other: 0 };

  staged(stage: ProduceStage, durationMs: number): void {
    this.#stages[stage].observe(durationMs);
  }

  isrChanged(change: IsrChange): void {
    this.#changes[change] += 1;
  }

  damageFound(): void {
    this.#damages += 1;
  }

  redirected(to: 'leader' | 'follower'): void {
    this.#redirects[to] += 1;
  }

  fetchedWithRack(rack: 'same' | 'other', bytes: number): void {
    this.#rackBytes[rack] += bytes;
  }

  followed(_partition: string, _leader: BrokerId, bytes: number, durationMs: number): void {
    this.#followed.observe(durationMs);
    this.#followedBytes += bytes;
  }

  write(page: PrometheusWriter): void {
    const stage = 'tidemark_produce_stage_latency_seconds';
    page.family(
      stage,
      'histogram',
      'Time that a produce request spends in each stage, per partition: append (until the leader has written it), replicate (after that until it is committed), high_watermark (both).',
      Object.entries(this.#stages).flatMap(([name, of]) => of.rows(stage, `stage="${name}"`)),
    );
    const follow = 'tidemark_follower_append_latency_seconds';
    page.family(
      follow,
      'histogram',
      'Time for a follower to append the batches that it received for one partition.',
      this.#followed.rows(follow, ''),
    );
    const counter = (name: string, help: string, value: number): void =>
      page.family(name, 'counter', help, [`${name} ${value}`]);
    const counters = (name: string, help: string, label: string, values: Record<string, number>): void =>
      page.family(
        name,
        'counter',
        help,
        Object.entries(values).map(([key, value]) => `${name}{${label}="${key}"} ${value}`),
      );
    counters(
      'tidemark_rack_fetched_bytes_total',
      'Size of the batches that this node has returned to consumers with client.rack, by whether they are in its own rack.',
      'client_rack',
      this.#rackBytes,
    );
    counters(
      'tidemark_fetch_redirects_total',
      'Number of times that this node has sent a consumer to another replica of a partition.',
      'to',
      this.#redirects,
    );
    const { shrunk, expanded } = this.#changes;
    counter(
      'tidemark_replicated_bytes_total',
      'Size of the batches that this node has written as a follower.',
      this.#followedBytes,
    );
    counter(
      'tidemark_replica_damage_total',
      'Number of times that a replica on this node was found to have a damaged batch.',
      this.#damages,
    );
    counter(
      'tidemark_isr_shrinks_total',
      'Number of ISR shrinks of partitions that this node leads.',
      shrunk + this.#changes['shrunk-as-planned'],
    );
    counter(
      'tidemark_isr_unplanned_shrinks_total',
      'Number of ISR shrinks of partitions that this node leads, except those for a controlled shutdown or a reassignment.',
      shrunk,
    );
    counter(
      'tidemark_isr_expands_total',
      'Number of ISR expansions of partitions that this node leads.',
      expanded,
    );
  }
}
