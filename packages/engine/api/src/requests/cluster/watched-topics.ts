// The topics that one WatchMetadata stream has requested by name or ID, and what the client knows of each.
// Contract: the work for a change of the metadata depends on the changed topics, not on the watched ones.

import type { TopicImage } from '@tidemark/controller';
import { MalformedRequest, type TopicMetadata, type TopicRefOutput } from '@tidemark/messages';

/**
 * Limit on the total size of the topic names and IDs that one stream watches. It is about what fits into one
 * request.
 */
const MAX_REFERENCE_BYTES = 1024 * 1024;

interface Watched {
  readonly reference: TopicRefOutput;
  /** The last metadata that was sent, as JSON. */
  shown: string;
}

const watchKey = ({ name, topicId }: TopicRefOutput): string => (topicId === '' ? name : `#${topicId}`);
const bytesOf = ({ name, topicId }: TopicRefOutput): number => name.length + topicId.length;

export class WatchedTopics {
  readonly #watched = new Map<string, Watched>();
  /** Topics that may differ from what was sent. */
  readonly #outdated = new Set<Watched>();
  #sizeBytes = 0;

  get hasOutdated(): boolean {
    return this.#outdated.size > 0;
  }

  /**
   * Starts watching the topics. The next response includes their metadata, even for topics that were already
   * watched.
   */
  add(references: readonly TopicRefOutput[]): void {
    for (const reference of references) {
      const known = this.#watched.get(watchKey(reference));
      if (known !== undefined) this.#outdated.delete(known);
      this.#sizeBytes += bytesOf(reference) - (known === undefined ? 0 : bytesOf(known.reference));
      const watched = { reference, shown: '' };
      this.#watched.set(watchKey(reference), watched);
      this.#outdated.add(watched);
    }
    if (this.#sizeBytes <= MAX_REFERENCE_BYTES) return;
    throw new MalformedRequest(
      `the names of the watched topics have ${this.#sizeBytes} bytes, above the limit of ${MAX_REFERENCE_BYTES}: use several streams`,
    );
  }

  topicChanged({ name, id }: TopicImage): void {
    for (const key of [name, `#${id}`]) {
      const watched = this.#watched.get(key);
      if (watched !== undefined) this.#outdated.add(watched);
    }
  }

  allChanged(): void {
    for (const watched of this.#watched.values()) this.#outdated.add(watched);
  }

  /** Returns the topics that differ from what was sent. The caller must send them. */
  takeChanges(describe: (reference: TopicRefOutput) => TopicMetadata): TopicMetadata[] {
    const changes: TopicMetadata[] = [];
    for (const watched of this.#outdated) {
      const topic = describe(watched.reference);
      const seen = JSON.stringify(topic);
      if (seen !== watched.shown) changes.push(topic);
      watched.shown = seen;
    }
    this.#outdated.clear();
    return changes;
  }
}
