// Stores an image in an ordered key-value store, as the records that restore it. Each partition has its own
// small entry, so that a leader change writes about forty bytes instead of a whole topic.
//
// Equal images have equal entries, regardless of their history. The empty image has none.

import { MalformedRecord } from '@tidemark/codec';
import type { Failure, KeyValueEntry, KeyValueRange, KeyValueWrite } from '@tidemark/core';
import { decodeFailure } from '../frame.ts';
import {
  decodeEntry,
  entryKey,
  entryValue,
  IMAGE_PREFIX,
  recordSchemas,
  replayRecord,
  NEWER_VERSION_MESSAGE,
  type AnyRecordSchema,
} from '../metadata-record.ts';
import { changedTopics } from './image-changes.ts';
import { ImageDraft } from './image-draft.ts';
import { MetadataImage, type TopicImage } from './metadata-image.ts';

/** The range of all keys of an image. Other data must not use it. */
export function imageKeyRange(): KeyValueRange {
  return { from: Uint8Array.of(IMAGE_PREFIX), to: Uint8Array.of(IMAGE_PREFIX + 1) };
}

/** All entries in key order. All keys are within `imageKeyRange`. */
export function imageEntries(image: MetadataImage): readonly KeyValueEntry[] {
  const entries = imageWrites(image, MetadataImage.empty()) as KeyValueEntry[];
  return entries.sort((a, b) => compareBytes(a.key, b.key));
}

/**
 * Returns the writes that turn the entries of `previous` into those of `image`, in no particular order. The
 * cost depends only on the size of the change, because shared parts are skipped.
 */
export function imageWrites(image: MetadataImage, previous: MetadataImage): KeyValueWrite[] {
  const writes = clusterWrites(image, previous);
  for (const { after, before } of changedTopics(image, previous)) {
    for (const write of topicWrites(after, before)) writes.push(write);
  }
  return writes;
}

/** The writes for everything except topics. */
export function clusterWrites(image: MetadataImage, previous: MetadataImage): KeyValueWrite[] {
  return recordSchemas.flatMap((schema) => [
    ...writesOf(schema, schema.stored?.(image.parts, previous.parts) ?? []),
  ]);
}

export function* topicWrites(
  after: TopicImage | undefined,
  before: TopicImage | undefined,
): Iterable<KeyValueWrite> {
  for (const schema of recordSchemas) {
    if (schema.storedOfTopic) yield* writesOf(schema, schema.storedOfTopic(after, before));
  }
}

function* writesOf(
  schema: AnyRecordSchema,
  changes: Iterable<readonly [key: object, fields: object | undefined]>,
): Iterable<KeyValueWrite> {
  for (const [key, fields] of changes) {
    yield { key: entryKey(schema, key), value: fields && entryValue(schema, fields) };
  }
}

/**
 * Builds an image from the entries of a key-value store or snapshot, which are added in key order.
 *
 * For any input, the result is an image or a `Failure`: UNSUPPORTED_VERSION for data from a newer version,
 * CORRUPT_MESSAGE for invalid or incomplete data. After the first failure, the loader accepts no more
 * entries.
 */
export class ImageLoader {
  readonly #draft = new ImageDraft(MetadataImage.empty(), true);
  #partitionCount = 0;
  #lastKey: Uint8Array = new Uint8Array(0);
  #failure: Failure | undefined;

  /** Adds the next entry. Returns the first failure, if any. */
  add(entry: KeyValueEntry): Failure | undefined {
    return this.#attempt(() => {
      if (compareBytes(this.#lastKey, entry.key) >= 0) {
        throw new MalformedRecord('has entries that are not in the order of their keys');
      }
      this.#lastKey = entry.key;
      const record = decodeEntry(entry);
      if (record.type === 'snapshotHeader') this.#partitionCount = record.partitionCount;
      replayRecord(this.#draft, record, -1);
      return undefined;
    });
  }

  /** Returns the image of all entries, or the empty image if there are none. */
  build(): MetadataImage | Failure {
    return this.#attempt(() => {
      if (this.#lastKey.length === 0) return MetadataImage.empty();
      const { offset, partitionCount } = this.#draft.parts;
      if (offset < 0) throw new MalformedRecord('has no offset');
      if (partitionCount !== this.#partitionCount) {
        throw new MalformedRecord(`has ${partitionCount} of the ${this.#partitionCount} partitions`);
      }
      return this.#draft.build();
    });
  }

  #attempt<T>(work: () => T): T | Failure {
    if (this.#failure !== undefined) return this.#failure;
    try {
      return work();
    } catch (error) {
      this.#failure = decodeFailure(error, 'stored metadata image', NEWER_VERSION_MESSAGE);
      return this.#failure;
    }
  }
}

/** Builds an image from entries in key order, or returns the failure. */
export function imageFromEntries(entries: Iterable<KeyValueEntry>): MetadataImage | Failure {
  const loader = new ImageLoader();
  for (const entry of entries) {
    const failed = loader.add(entry);
    if (failed !== undefined) return failed;
  }
  return loader.build();
}

/** Compares keys like a key-value store: bytewise, with a prefix first. */
function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let at = 0; at < shared; at++) {
    const difference = a[at]! - b[at]!;
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}
