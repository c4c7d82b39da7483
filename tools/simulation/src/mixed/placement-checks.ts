// Checks where replicas and leaders go. The episodes say which brokers the operator has made unfit, so these
// checks never read the controller's verdicts.

import type { MetadataImage, PartitionImage } from '@tidemark/controller';
import { type MixedCluster, partitionsIn } from './mixed-cluster.ts';

/** How long an unfit broker may keep a partition after another replica can lead it, in ms. */
const HANDOVER_MS = 2_500;

export interface Unfitness {
  /** A clause about the broker, such as "keeps crashing". */
  readonly reason: string;
  /** It has joined with its fault, so not even a topic that needs all brokers may use it. */
  readonly isNew: boolean;
}

export class PlacementChecks {
  /** By broker ID. */
  readonly unfit = new Map<number, Unfitness>();
  /** While this is defined, no replica may move. It says when, as in "during a rolling change". */
  withoutMoves: string | undefined;
  readonly #cluster: MixedCluster;
  /** The partitions that wait for a handover, and since when. */
  #misledSinceMs = new Map<string, number>();
  #previous: MetadataImage | undefined;

  constructor(cluster: MixedCluster) {
    this.#cluster = cluster;
    cluster.world.onImage(() => this.#compare());
    cluster.onStep(() => this.#checkHandovers());
  }

  #compare(): void {
    const [previous, image] = [this.#previous, this.#cluster.image];
    this.#previous = image;
    if (previous === undefined || image === undefined || image === previous) return;
    if (this.unfit.size === 0 && this.withoutMoves === undefined) return;
    const { report } = this.#cluster.world.violations;
    for (const partition of partitionsIn(image)) {
      const { name, leader, replicas } = partition;
      const before = previous.topicById(partition.topicId)?.partitions[partition.partition];
      for (const id of replicas.filter((each) => before?.replicas.includes(each) !== true)) {
        if (before !== undefined && this.withoutMoves !== undefined)
          report('needless-move', `${name} was moved to broker ${id} ${this.withoutMoves}`);
        const { reason, isNew } = this.unfit.get(id) ?? {};
        if (reason === undefined) continue;
        if (isNew === true || before !== undefined || this.#countFit(previous, image) >= replicas.length)
          report('unfit-broker-used', `broker ${id} got a replica of ${name} although it ${reason}`);
      }
      const better = this.#betterLeaders(image, partition).find(
        (id) => before === undefined || this.#fitLeaders(previous, before).includes(id),
      );
      if (better !== undefined && leader !== before?.leader) this.#reportLeader(partition, better, 'became');
    }
  }

  #checkHandovers(): void {
    const { image, nowMs } = this.#cluster;
    const earlier = this.#misledSinceMs;
    this.#misledSinceMs = new Map();
    if (image === undefined || this.unfit.size === 0) return;
    for (const partition of partitionsIn(image)) {
      const [better] = this.#betterLeaders(image, partition);
      if (better === undefined) continue;
      const sinceMs = earlier.get(partition.name) ?? nowMs;
      this.#misledSinceMs.set(partition.name, sinceMs);
      if (nowMs - sinceMs > HANDOVER_MS) this.#reportLeader(partition, better, 'is still');
    }
  }

  #reportLeader(partition: PartitionImage & { name: string }, better: number, verb: string): void {
    const { name, leader } = partition;
    this.#cluster.world.violations.report(
      'unfit-leader',
      `broker ${leader} ${verb} the leader of ${name} although it ${this.unfit.get(leader)!.reason}, and broker ${better} is in sync`,
    );
  }

  /** The number of fit brokers that were active in both images. */
  #countFit(previous: MetadataImage, image: MetadataImage): number {
    return image
      .brokers()
      .filter(({ id }) => !this.unfit.has(id) && previous.isActive(id) && image.isActive(id)).length;
  }

  #betterLeaders(image: MetadataImage, partition: PartitionImage): readonly number[] {
    return this.unfit.has(partition.leader) ? this.#fitLeaders(image, partition) : [];
  }

  #fitLeaders(image: MetadataImage, { isr }: PartitionImage): readonly number[] {
    return isr.filter((id) => !this.unfit.has(id) && image.isActive(id));
  }
}
