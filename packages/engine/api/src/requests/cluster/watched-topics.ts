// The topics that one WatchMetadata stream watches, and which of them it has yet to send. Contract: a stream
// keeps no metadata, and the work for a change depends on the changed topics, not on the watched ones.

import { MalformedRequest, type TopicMetadata, type TopicRefOutput } from '@tidemark/messages';
import type { Caller } from '../../access/caller.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import type { NodeContext } from '../../node-context.ts';
import { describeAllTopics, describeTopic, mayDescribe } from './metadata-responses.ts';
import type { ChangedTopics } from './topic-metadata.ts';

export interface WatchedTopics {
  /** Whether `take` may return topics. */
  readonly hasOutdated: boolean;
  topicsChanged(changed: ChangedTopics): void;
  permissionsChanged(): void;
  /** Returns what the client does not know yet. The caller must send it. */
  take(context: NodeContext, caller: Caller): { topics: TopicMetadata[]; onlyChanges: boolean };
}

/**
 * Limit on the total size of the topic names and IDs that one stream watches. It is about what fits into one
 * request.
 */
const MAX_REFERENCE_BYTES = 1024 * 1024;
/** A watch of all topics remembers this many changed ones. After more changes, it sends all topics. */
export const MAX_OUTDATED_NAMES = 64;

interface Watched {
  readonly reference: TopicRefOutput;
  /**
   * The code of the error that was last sent, or 0. It is undefined if the topic must be sent in any case.
   */
  shownError: number | undefined;
}

const watchKey = ({ name, topicId }: TopicRefOutput): string => (topicId === '' ? name : `#${topicId}`);
const bytesOf = ({ name, topicId }: TopicRefOutput): number => name.length + topicId.length;

/** The topics that a stream has requested by name or ID. */
export class NamedTopics implements WatchedTopics {
  readonly #watched = new Map<string, Watched>();
  /** Topics that were added to the watch or have changed. */
  readonly #outdated = new Set<Watched>();
  #havePermissionsChanged = false;
  #sizeBytes = 0;

  get hasOutdated(): boolean {
    return this.#outdated.size > 0 || this.#havePermissionsChanged;
  }

  /**
   * Starts watching the topics. The next response includes their metadata, even for topics that were already
   * watched.
   */
  /**
   * An upper bound for the heap of the watched topics. A name is kept twice, with up to two bytes for a
   * character.
   */
  get heapBytes(): number {
    return 320 * this.#watched.size + 4 * this.#sizeBytes;
  }

  add(references: readonly TopicRefOutput[]): void {
    for (const reference of references) {
      const known = this.#watched.get(watchKey(reference));
      if (known !== undefined) this.#outdated.delete(known);
      this.#sizeBytes += bytesOf(reference) - (known === undefined ? 0 : bytesOf(known.reference));
      const watched = { reference, shownError: undefined };
      this.#watched.set(watchKey(reference), watched);
      this.#outdated.add(watched);
    }
    if (this.#sizeBytes <= MAX_REFERENCE_BYTES) return;
    throw new MalformedRequest(
      `the names of the watched topics have ${this.#sizeBytes} bytes, above the limit of ${MAX_REFERENCE_BYTES}: use several streams`,
    );
  }

  topicsChanged({ names, ids }: ChangedTopics): void {
    if (this.#watched.size <= names.size) {
      for (const watched of this.#watched.values()) {
        const { name, topicId } = watched.reference;
        if (topicId === '' ? names.has(name) : ids.has(topicId)) this.#outdated.add(watched);
      }
      return;
    }
    for (const name of names) this.#outdate(name);
    for (const id of ids) this.#outdate(`#${id}`);
  }

  permissionsChanged(): void {
    this.#havePermissionsChanged = true;
  }

  take(context: NodeContext, caller: Caller) {
    const permission = topicPermission(context, caller, 'describe');
    const topics: TopicMetadata[] = [];
    for (const watched of this.#havePermissionsChanged ? this.#watched.values() : this.#outdated) {
      const topic = describeTopic(context, watched.reference, permission);
      const error = topic.error?.code ?? 0;
      if (error !== watched.shownError || (error === 0 && this.#outdated.has(watched))) topics.push(topic);
      watched.shownError = error;
    }
    this.#outdated.clear();
    this.#havePermissionsChanged = false;
    return { topics, onlyChanges: true };
  }

  #outdate(key: string): void {
    const watched = this.#watched.get(key);
    if (watched !== undefined) this.#outdated.add(watched);
  }
}

/** All topics that the client may describe. */
export class AllTopics implements WatchedTopics {
  /** The names of the changed topics, or undefined if the client needs all topics. */
  #outdated: Set<string> | undefined;

  get hasOutdated(): boolean {
    return this.#outdated?.size !== 0;
  }

  topicsChanged({ names }: ChangedTopics): void {
    if (this.#outdated === undefined) return;
    if (this.#outdated.size + names.size > MAX_OUTDATED_NAMES) this.#outdated = undefined;
    else for (const name of names) this.#outdated.add(name);
  }

  permissionsChanged(): void {
    this.#outdated = undefined;
  }

  take(context: NodeContext, caller: Caller) {
    const outdated = this.#outdated;
    this.#outdated = new Set();
    if (outdated === undefined) return { topics: describeAllTopics(context, caller), onlyChanges: false };
    const topics = [...outdated]
      .filter((name) => mayDescribe(context, caller, name))
      .map((name) => describeTopic(context, { name, topicId: '' }, () => undefined));
    return { topics, onlyChanges: true };
  }
}
