// The prices of metadata and replicas, in bytes of heap. Metadata is priced by its stored entries, so every
// type of record is included without further code.

import type { BrokerId, KeyValueWrite } from '@tidemark/core';
import { changedTopics } from './image-changes.ts';
import { MetadataImage, type TopicImage } from './metadata-image.ts';
import { clusterWrites } from './stored-image.ts';

/** An open log with its role as leader or follower. */
export const REPLICA_BYTES = 16 * 1024;
const TOPIC_BYTES = 2_048;
const PARTITION_BYTES = 512;
/** The names of a replica's files and metrics repeat the name of its topic. */
const NAME_COPIES = 8;
const ENTRY_BYTES = 512;
/** An entry takes this many bytes of objects for each byte of its encoding. */
const DECODED_FACTOR = 8;

/** Returns how much larger the metadata of `image` is. The cost depends only on the size of the change. */
export function metadataGrowthBytes(image: MetadataImage, previous: MetadataImage): number {
  let bytes = entryBytes(clusterWrites(image, previous)) - entryBytes(clusterWrites(previous, image));
  for (const { before, after } of changedTopics(image, previous))
    bytes += topicBytes(after) - topicBytes(before);
  return bytes;
}

/**
 * Remembers the sizes of images. A new image is compared with the last new one, so a similar one is cheap.
 */
export class ImageSize {
  #last = MetadataImage.empty();
  readonly #sizes = new WeakMap([[this.#last, 0]]);

  /** The size of the metadata, which every node keeps. */
  metadataBytes(image: MetadataImage): number {
    if (!this.#sizes.has(image)) {
      this.#sizes.set(image, this.#sizes.get(this.#last)! + metadataGrowthBytes(image, this.#last));
      this.#last = image;
    }
    return this.#sizes.get(image)!;
  }
}

/** The size of the replicas that are assigned to a broker. */
export const replicaBytes = (image: MetadataImage, id: BrokerId): number =>
  REPLICA_BYTES * image.replicaCounts(id).replicas;

function entryBytes(writes: readonly KeyValueWrite[]): number {
  let bytes = 0;
  for (const { key, value } of writes)
    if (value !== undefined) bytes += ENTRY_BYTES + DECODED_FACTOR * (key.length + value.length);
  return bytes;
}

function topicBytes(topic: TopicImage | undefined): number {
  if (topic === undefined) return 0;
  let bytes = TOPIC_BYTES + topic.partitions.length * (PARTITION_BYTES + NAME_COPIES * topic.name.length);
  for (const [name, value] of topic.configs) bytes += 128 + DECODED_FACTOR * (name.length + value.length);
  return bytes;
}
