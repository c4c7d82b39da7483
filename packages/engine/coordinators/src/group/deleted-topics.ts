// Deleted topics that still have offsets in a `__consumer_offsets` partition. Contract: removes the offsets
// of one topic after another, with retries. Offsets of a new topic with the same name are kept, because
// topics are identified by id.

import type { Sleeper } from '@tidemark/async';
import type { DeletedTopic } from '@tidemark/group';

export interface DeletedTopicsOptions {
  readonly sleeper: Sleeper;
  readonly retryMs: number;
  /** Whether the partition is served and writable. */
  readonly isActive: () => boolean;
  /** Writes tombstones. Resolves with true when no offsets of the topic are left. */
  readonly forget: (topic: DeletedTopic) => Promise<boolean>;
  /** End offset of the tombstones written so far. */
  readonly endOffset: () => number;
  readonly highWatermark: () => number;
  /** Called with an unexpected exception, which indicates a bug. The process must end. */
  readonly onFatal: (cause: unknown) => void;
}

export class DeletedTopics {
  readonly #options: DeletedTopicsOptions;
  readonly #topics = new Map<string, DeletedTopic>();
  /**
   * Topics whose tombstones are written, with the offset up to which they must be committed. May contain
   * committed ones.
   */
  readonly #written = new Map<DeletedTopic, number>();
  #cutOffs = 0;
  #running = false;

  constructor(options: DeletedTopicsOptions) {
    this.#options = options;
  }

  add(topic: DeletedTopic): void {
    this.#topics.set(topicKey(topic), topic);
    this.start();
  }

  /** Starts the removal if the partition is active. */
  start(): void {
    if (this.#running || this.#topics.size === 0 || !this.#options.isActive()) return;
    this.#running = true;
    this.#forgetThem().catch(this.#options.onFatal);
  }

  /**
   * Called when records from `logEndOffset` on were reverted. Offsets whose tombstones were among them are
   * restored and must be removed again.
   */
  cutOff(logEndOffset: number): void {
    this.#cutOffs += 1;
    for (const [topic, endOffset] of this.#written) {
      if (endOffset <= logEndOffset) continue;
      this.#written.delete(topic);
      this.add(topic);
    }
  }

  async #forgetThem(): Promise<void> {
    const { sleeper, retryMs, isActive, forget, endOffset, highWatermark } = this.#options;
    try {
      while (isActive() && this.#topics.size > 0) {
        const [next] = this.#topics;
        const [key, topic] = next!;
        const cutOffs = this.#cutOffs;
        // The topic is done only if no records were reverted during `forget`, because its tombstones may have
        // been among them.
        if ((await forget(topic)) && cutOffs === this.#cutOffs) {
          this.#topics.delete(key);
          for (const [each, end] of this.#written) if (end <= highWatermark()) this.#written.delete(each);
          this.#written.set(topic, endOffset());
        } else await sleeper.sleep(retryMs);
      }
    } finally {
      // Reset in the same turn in which the loop ended, so that a topic added in the next turn restarts it.
      this.#running = false;
    }
  }
}

const topicKey = ({ name, id }: DeletedTopic): string => `${id ?? ''}:${name}`;
