// Sends CreateTopics to the active controller and executes it exactly once. The forwarding node generates the
// topic ids, so it can check whether the topics exist when the response was lost. They were certainly not
// created once a controller of a later term is active: the command was valid only for the earlier term, and
// uncommitted records of that term are gone.

import {
  generateTopicId,
  type CreateTopicsCommand,
  type CreateTopicsResponse,
  type MetadataImage,
  type TopicImage,
} from '@tidemark/controller';
import type { Failure, Prng, TopicId } from '@tidemark/core';

/** The part of `MetadataNode` that this class uses. */
export interface TopicCreationNode {
  readonly image: MetadataImage;
  readonly term: number;
  onImage(listener: (image: MetadataImage) => void): () => void;
  readBarrier(timeoutMs: number): Promise<{ readonly ok: true } | Failure>;
}

export class TopicCreation {
  /** The command with a generated id for each topic. */
  readonly command: CreateTopicsCommand;
  readonly #node: TopicCreationNode;
  /** Created topics that the image has shown, even if they were deleted since. */
  readonly #seen = new Map<TopicId, TopicImage>();
  readonly #close: () => void;
  /** Term in which the command was last sent. */
  #term = -1;

  constructor(command: CreateTopicsCommand, node: TopicCreationNode, prng: Prng) {
    const topics = command.topics.map((topic) => ({ ...topic, topicId: generateTopicId(prng, node.image) }));
    this.command = { ...command, topics };
    this.#node = node;
    this.#close = node.onImage((image) => this.#check(image));
  }

  /**
   * Determines the outcome of the command: the response if all topics were created, 'repeat' if none was and
   * none will be. Undefined if only some were created, because the errors of the others are lost, or if the
   * outcome cannot be determined in time.
   */
  async find(timeoutMs: number): Promise<CreateTopicsResponse | 'repeat' | undefined> {
    if (this.command.validateOnly) return 'repeat';
    // The first barrier waits until a leader of a later term is known. The second one starts after that and
    // so covers everything the earlier term has committed.
    const found = await this.#node.readBarrier(timeoutMs);
    if (!found.ok || this.#node.term <= this.#term) return undefined;
    const settled = await this.#node.readBarrier(timeoutMs);
    if (!settled.ok) return undefined;
    if (this.#seen.size === 0) return 'repeat';
    const created = this.command.topics.map(({ topicId }) => this.#seen.get(topicId!));
    if (created.includes(undefined)) return undefined;
    return { topics: created.map((topic) => responseOf(topic!)) };
  }

  /** Called when the command is sent to the controller of the current term. */
  sent(): void {
    this.#term = this.#node.term;
  }

  close(): void {
    this.#close();
  }

  #check(image: MetadataImage): void {
    for (const { topicId } of this.command.topics) {
      if (topicId === undefined || this.#seen.has(topicId)) continue;
      const topic = image.topicById(topicId);
      if (topic !== undefined) this.#seen.set(topicId, topic);
    }
  }
}

function responseOf({ id, name, partitions }: TopicImage): CreateTopicsResponse['topics'][number] {
  const replicationFactor = partitions[0]!.replicas.length;
  return { ok: true, name, topicId: id, partitionCount: partitions.length, replicationFactor };
}
