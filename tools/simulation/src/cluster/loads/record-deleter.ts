// Deletes records of one partition in a simulated cluster, limited to records that its consumer has read and
// its producers know to be written. Acknowledged deletions are checked on all replicas that may become leader
// (`deleted-record-back`).

import {
  partitionName,
  type Offset,
  type PartitionIndex,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import { type SimPrng } from '../../ports/sim-prng.ts';
import { leaderOf, type ClientLink, type RecordConsumer } from './record-client.ts';
import { type RecordHistory } from '../checkers/record-history.ts';
import { type SimWorld } from '../nodes/sim-world.ts';

export interface DeleterOptions {
  readonly topic: string;
  readonly partition: number;
  readonly link: ClientLink;
  /** The consumer of the same partition. */
  readonly consumer: RecordConsumer;
}

export class RecordDeleter {
  readonly #world: SimWorld;
  readonly #history: RecordHistory;
  readonly #options: DeleterOptions;
  readonly #prng: SimPrng;
  #isBusy = false;

  constructor(world: SimWorld, history: RecordHistory, options: DeleterOptions, prng: SimPrng) {
    this.#world = world;
    this.#history = history;
    this.#options = options;
    this.#prng = prng;
  }

  /** Does nothing while the previous deletion may still get a response. */
  delete(): void {
    const { topic, partition, link, consumer } = this.#options;
    if (this.#isBusy) return;
    const found = leaderOf(this.#world, topic, partition, this.#prng);
    const { node, isPaused } = found?.host ?? {};
    const replicas = node?.replicas;
    if (found === undefined || replicas === undefined || isPaused === true) return;
    const { host, place } = found;
    const name = partitionName(topic, partition);
    const before = this.#history.settledBefore(name, this.#prng.below(consumer.position + 1));
    const address = {
      topic: topic as TopicName,
      topicId: place.topicId as TopicId,
      partition: partition as PartitionIndex,
    };
    this.#history.deleting(name, before);
    this.#isBusy = true;
    const deadlineTimer = this.#world.clock.after(2 * link.timeoutMs, () => {
      this.#isBusy = false;
    });
    const deletion = { address, beforeOffset: before as Offset };
    void replicas.deleteRecords([deletion], link.timeoutMs).then(([outcome]) => {
      // Responses from a node that has ended are lost.
      if (host.node !== node) return;
      deadlineTimer.cancel();
      this.#isBusy = false;
      if (outcome?.failure === undefined) this.#history.deleted(name, before);
    });
  }
}
