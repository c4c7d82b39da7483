// Regularly removes what a coordinator has stored about deleted topics.

import { PeriodicTask } from '@tidemark/async';
import type { MetadataImage } from '@tidemark/controller';
import type { Clock, TopicId } from '@tidemark/core';

export interface DeletedTopicCleanerOptions {
  readonly clock: Clock;
  /** The metadata image that the local partitions have applied. */
  readonly image: () => MetadataImage;
  /** An image with every change that was committed before the call. Undefined if no controller responds. */
  readonly currentImage: () => Promise<MetadataImage | undefined>;
  /** Time between two cleanings: `offsets.retention.check.interval.ms`. */
  readonly cleaningMs: number;
  readonly onError: (cause: unknown, doing: string) => void;
}

type Remove = (exists: (topicId: TopicId) => boolean) => Promise<void>;

export class DeletedTopicCleaner {
  readonly #options: DeletedTopicCleanerOptions;
  readonly #task: PeriodicTask;

  /** `remove` deletes everything about topics that do not exist. `doing` describes it in errors. */
  constructor(options: DeletedTopicCleanerOptions, doing: string, remove: Remove) {
    this.#options = options;
    this.#task = new PeriodicTask(
      options.clock,
      options.cleaningMs,
      () => this.#clean(remove),
      (cause) => options.onError(cause, doing),
    );
  }

  close(): Promise<void> {
    return this.#task.close();
  }

  /**
   * A topic that is missing in the local metadata may be new instead of deleted. So the first pass of
   * `remove` deletes nothing, and only collects the missing topics. The second pass deletes the data of the
   * topics that are also missing in the controller's current metadata.
   */
  async #clean(remove: Remove): Promise<void> {
    const { image, currentImage } = this.#options;
    const missing = new Set<TopicId>();
    await remove((topicId) => {
      if (image().topicById(topicId) === undefined) missing.add(topicId);
      return true;
    });
    const current = missing.size === 0 ? undefined : await currentImage();
    if (current === undefined) return;
    await remove((topicId) => !missing.has(topicId) || current.topicById(topicId) !== undefined);
  }
}
