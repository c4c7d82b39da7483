// Tracks whether a node has caught up after starting or rejoining: its metadata is current, it can vote, and
// its replicas are in sync. A rolling restart waits for this before it stops the next node.
//
// Contract: a node waits only for conditions that it can reach by itself, so nodes never wait for each other
// in a cycle. Once a node has caught up, replica lag does not change the result, because an overload would
// otherwise take all nodes out of service. Only fencing and `reset` restart the wait.

import { fixedBackoff, retryUntilDone, Sleeper } from '@tidemark/async';
import { NO_LEADER, type MetadataImage, type PartitionImage } from '@tidemark/controller';
import { partitionName, type BrokerId, type Clock, type TopicId } from '@tidemark/core';
import type { MetadataNode } from '@tidemark/quorum';

export interface CatchUpTrackerOptions {
  readonly metadata: Pick<MetadataNode, 'image' | 'missingVote' | 'onImage' | 'readBarrier'>;
  /** Undefined on a node without the broker role. */
  readonly broker: BrokerId | undefined;
  /** Whether the leader of a local replica cannot serve it because of a fault of the leader's own log. */
  readonly isLeaderFaulty: (topic: string, partition: PartitionImage) => boolean;
  readonly clock: Clock;
  /** Timeout of one request to the active controller, in ms. */
  readonly requestTimeoutMs: number;
  /** Delay between two requests, in ms. */
  readonly retryBackoffMs: number;
  readonly onFatal: (cause: unknown) => void;
}

/** What a node still waits for. */
export interface CatchUpStep {
  readonly what: 'metadata' | 'vote' | 'replicas';
  /** Explanation of the wait, to be shown to operators. */
  readonly message: string;
}

interface Replica {
  readonly topicId: TopicId;
  readonly index: number;
}

/** Number of partitions that a message lists by name. */
const NAMED = 3;

export class CatchUpTracker {
  readonly #options: CatchUpTrackerOptions;
  readonly #sleeper: Sleeper;
  readonly #unsubscribe: () => void;
  #isMetadataCurrent = true;
  /**
   * The local replicas that have not been seen in sync since the wait began. Undefined means that all
   * replicas must be checked.
   */
  #awaited: readonly Replica[] | undefined;

  constructor(options: CatchUpTrackerOptions) {
    const { metadata, broker, clock } = options;
    this.#options = options;
    this.#sleeper = new Sleeper(clock);
    this.#unsubscribe = metadata.onImage((image) => {
      if (broker !== undefined && !image.isActive(broker)) this.#awaited = undefined;
    });
    this.reset();
  }

  /**
   * The step that the node still waits for, or undefined if it has caught up. The cost is proportional to the
   * number of awaited replicas.
   */
  get pending(): CatchUpStep | undefined {
    const { metadata, broker } = this.#options;
    if (!this.#isMetadataCurrent) {
      return { what: 'metadata', message: 'this node is catching up with the active controller' };
    }
    const { missingVote, image } = metadata;
    if (missingVote !== undefined) {
      const why =
        missingVote.error === 'REPLICA_NOT_AVAILABLE'
          ? 'It moves by itself when this node has caught up.'
          : missingVote.message;
      return { what: 'vote', message: `the vote of this node still belongs to its previous disk. ${why}` };
    }
    if (broker === undefined) return undefined;
    if (!image.isActive(broker)) return { what: 'replicas', message: 'this broker is fenced' };
    const lagging = this.#lagging(image, broker);
    if (lagging.length === 0) return undefined;
    const more = lagging.length > NAMED ? ` and ${lagging.length - NAMED} more` : '';
    const message = `replicas are not in sync yet: ${lagging.slice(0, NAMED).join(', ')}${more}`;
    return { what: 'replicas', message };
  }

  /** Called while the node is out of contact with the cluster. It has to catch up again. */
  reset(): void {
    this.#awaited = undefined;
    if (!this.#isMetadataCurrent) return;
    this.#isMetadataCurrent = false;
    this.#awaitMetadata().catch(this.#options.onFatal);
  }

  close(): void {
    this.#sleeper.close();
    this.#unsubscribe();
  }

  async #awaitMetadata(): Promise<void> {
    const { metadata, requestTimeoutMs, retryBackoffMs } = this.#options;
    await retryUntilDone(this.#sleeper, fixedBackoff(retryBackoffMs), async () => {
      this.#isMetadataCurrent = (await metadata.readBarrier(requestTimeoutMs)).ok;
      return this.#isMetadataCurrent;
    });
  }

  /**
   * Forgets replicas that are in sync or gone, and returns the names of those that this node can bring in
   * sync now.
   */
  #lagging(image: MetadataImage, broker: BrokerId): readonly string[] {
    const awaited: Replica[] = [];
    const names: string[] = [];
    for (const replica of this.#awaited ?? partitionsOfTopicsOn(image, broker)) {
      const topic = image.topicById(replica.topicId);
      const partition = topic?.partitions[replica.index];
      if (topic === undefined || partition === undefined || !isOutOfSync(partition, broker)) continue;
      awaited.push(replica);
      if (partition.leader === NO_LEADER || this.#options.isLeaderFaulty(topic.name, partition)) continue;
      names.push(partitionName(topic.name, partition.partition));
    }
    this.#awaited = awaited;
    return names;
  }
}

function* partitionsOfTopicsOn(image: MetadataImage, broker: BrokerId): Iterable<Replica> {
  for (const [topicId] of image.replicaCounts(broker).topics.entries()) {
    for (const { partition } of image.topicById(topicId)!.partitions) yield { topicId, index: partition };
  }
}

/**
 * Returns true if the broker has a replica that is not in the ISR. A replica that a reassignment is adding
 * does not count, because the partition still has its previous replicas.
 */
function isOutOfSync({ replicas, isr, addingReplicas }: PartitionImage, broker: BrokerId): boolean {
  return replicas.includes(broker) && !isr.includes(broker) && !addingReplicas.includes(broker);
}
