// Finds the topics of a consumer that were deleted since the client last heard of them. The resume token
// carries what the client knows, so a resumed stream reports the same as one that has kept running.

import type { KnownTopic } from '@tidemark/api';
import { encodeUtf8, type TopicId } from '@tidemark/core';
import { crc32cOfParts } from '@tidemark/record';

const hashOf = (text: string): number => crc32cOfParts([encodeUtf8(text)]) >>> 0;
const ABSENT = 0;

export class SubscribedTopics {
  readonly #names: readonly string[];
  readonly #findId: (topic: string) => TopicId | undefined;
  /** The hash of each topic's ID as the client knows it. A topic that is new to the client has no entry. */
  readonly #idHashes = new Map<string, number>();

  /** `known` comes from the resume token. `findId` looks into this broker's metadata. */
  constructor(
    names: readonly string[],
    known: readonly KnownTopic[],
    findId: (topic: string) => TopicId | undefined,
  ) {
    this.#names = names;
    this.#findId = findId;
    const byName = new Map(known.map(({ nameHash, idHash }) => [nameHash, idHash]));
    for (const name of names) {
      const idHash = byName.get(hashOf(name));
      if (idHash !== undefined) this.#idHashes.set(name, idHash);
    }
  }

  /** The value for the next resume token. */
  get known(): KnownTopic[] {
    return [...this.#idHashes].map(([name, idHash]) => ({ nameHash: hashOf(name), idHash }));
  }

  /**
   * Returns whether this broker sees the topic as the client does, or undefined if it is new to the client.
   */
  isAsKnown(topic: string): boolean | undefined {
    const idHash = this.#idHashes.get(topic);
    return idHash === undefined ? undefined : idHash === this.#currentHash(topic);
  }

  /** Notes the IDs of the topics that are new to the client, and returns their names. */
  addNew(): string[] {
    const added = this.#names.filter((name) => !this.#idHashes.has(name));
    for (const name of added) this.#idHashes.set(name, this.#currentHash(name));
    return added;
  }

  /** Catches up with the metadata. Returns true if the client needs a new token. */
  follow(onDeleted: (topic: string) => void): boolean {
    const changed = this.#names.filter((name) => this.isAsKnown(name) === false);
    for (const name of changed) {
      if (this.#idHashes.get(name) !== ABSENT) onDeleted(name);
      this.#idHashes.set(name, this.#currentHash(name));
    }
    return changed.length > 0;
  }

  #currentHash(topic: string): number {
    const id = this.#findId(topic);
    return id === undefined ? ABSENT : hashOf(id);
  }
}
