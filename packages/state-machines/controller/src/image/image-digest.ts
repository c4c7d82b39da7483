// A digest of an image's entries as 16 hexadecimal digits. Equal images have equal digests, regardless of
// their history. Tests and simulations use it to compare replicas after each commit. It is not
// cryptographically secure.
//
// The digest is the sum of the entries' hashes. It does not depend on their order, and unchanged topics need
// not be hashed again.

import type { KeyValueWrite } from '@tidemark/core';
import { MetadataImage, type TopicImage } from './metadata-image.ts';
import { clusterWrites, topicWrites } from './stored-image.ts';

interface Digest {
  readonly low: number;
  readonly high: number;
}

/**
 * Caches the digests of topics as long as their images exist. Use one instance for all replicas to compare.
 */
export class ImageDigester {
  readonly #topics = new WeakMap<TopicImage, Digest>();

  /** Returns 16 hexadecimal digits. */
  digest(image: MetadataImage): string {
    let { low, high } = digestOf(clusterWrites(image, MetadataImage.empty()));
    for (const topic of image.topics()) {
      const digest = this.#ofTopic(topic);
      low = (low + digest.low) >>> 0;
      high = (high + digest.high) >>> 0;
    }
    return hex(high) + hex(low);
  }

  #ofTopic(topic: TopicImage): Digest {
    let digest = this.#topics.get(topic);
    if (digest === undefined) {
      digest = digestOf(topicWrites(topic, undefined));
      this.#topics.set(topic, digest);
    }
    return digest;
  }
}

/** The digest of a single image. Use an `ImageDigester` for repeated calls. */
export function imageDigest(image: MetadataImage): string {
  return new ImageDigester().digest(image);
}

function digestOf(entries: Iterable<KeyValueWrite>): Digest {
  let low = 0;
  let high = 0;
  for (const { key, value } of entries) {
    const lanes: Lanes = { low: 0x811c9dc5, high: 0x1b873593 };
    // Include the lengths, so that moving a byte from the key to the value changes the hash.
    mix(lanes, key);
    mix(lanes, value!);
    low = (low + finished(lanes.low)) >>> 0;
    high = (high + finished(lanes.high)) >>> 0;
  }
  return { low, high };
}

interface Lanes {
  low: number;
  high: number;
}

/** Two FNV-1a hashes with different offsets and primes. */
function mix(lanes: Lanes, bytes: Uint8Array): void {
  let low = Math.imul(lanes.low ^ bytes.length, 0x01000193);
  let high = Math.imul(lanes.high ^ bytes.length, 0x85ebca6b);
  for (const byte of bytes) {
    low = Math.imul(low ^ byte, 0x01000193);
    high = Math.imul(high ^ byte, 0x85ebca6b);
    high ^= high >>> 13;
  }
  lanes.low = low;
  lanes.high = high;
}

/** Murmur3's finalizer. Without it, sums of hashes of similar entries would be similar. */
function finished(hash: number): number {
  let mixed = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}

function hex(word: number): string {
  return word.toString(16).padStart(8, '0');
}
