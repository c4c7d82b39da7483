// Regularly removes what a coordinator has stored about deleted topics.

import { PeriodicTask } from '@tidemark/async';
import type { MetadataImage } from '@tidemark/controller';
import type { Clock, TopicId } from '@tidemark/core';

export interface DeletedTopicCleanerOptions {
  readonly clock: Clock;
  /** The metadata image that the local partitions have applied. */
  readonly image: () => MetadataImage;
  readonly onError: (cause: unknown, doing: string) => void;
}

const CLEANING_MS = 600_000;

export class DeletedTopicCleaner {
  readonly #image: () => MetadataImage;
  readonly #task: PeriodicTask;
  /** Topics that did not exist at the last cleaning. */
  #missing: ReadonlySet<TopicId> = new Set();

  /** `remove` deletes everything about topics that do not exist. `doing` describes it in errors. */
  constructor(
    { clock, image, onError }: DeletedTopicCleanerOptions,
    doing: string,
    remove: (exists: (topicId: TopicId) => boolean) => Promise<void>,
  ) {
    this.#image = image;
    this.#task = new PeriodicTask(
      clock,
      CLEANING_MS,
      () => this.#clean(remove),
      (cause) => onError(cause, doing),
    );
  }

  close(): Promise<void> {
    return this.#task.close();
  }

  /** The image may be older than the first record of a new topic, so a topic must be missing twice. */
  async #clean(remove: (exists: (topicId: TopicId) => boolean) => Promise<void>): Promise<void> {
    const before = this.#missing;
    const missing = new Set<TopicId>();
    await remove((topicId) => {
      if (this.#image().topicById(topicId) !== undefined) return true;
      missing.add(topicId);
      return !before.has(topicId);
    });
    this.#missing = missing;
  }
}
