// Applies metadata records to an image.
//
// A record that does not fit, such as a partition of an unknown topic, is caused by a bug or a modified log.
// It violates an invariant and is not an operating error.

import { invariant } from '@tidemark/core';
import { replayRecord, type MetadataRecord } from '../metadata-record.ts';
import { ImageDraft } from './image-draft.ts';
import type { MetadataImage } from './metadata-image.ts';

export class ImageBuilder {
  readonly #draft: ImageDraft;

  constructor(base: MetadataImage) {
    this.#draft = new ImageDraft(base);
  }

  /** `offset` is the record's offset in the metadata log and must increase. */
  apply(record: MetadataRecord, offset: number): void {
    const { parts } = this.#draft;
    invariant(offset > parts.offset, 'metadata record replayed out of order', {
      offset,
      after: parts.offset,
    });
    replayRecord(this.#draft, record, offset);
    parts.offset = offset;
  }

  /** Returns the image with all records applied so far. The builder can be used further. */
  build(): MetadataImage {
    return this.#draft.build();
  }
}

/** Returns the image after one record. Use a builder for several records. */
export function applyRecord(image: MetadataImage, record: MetadataRecord, offset: number): MetadataImage {
  return applyRecords(image, [record], offset);
}

/** Returns the image after records with consecutive offsets. */
export function applyRecords(
  image: MetadataImage,
  records: readonly MetadataRecord[],
  baseOffset: number,
): MetadataImage {
  if (records.length === 0) return image;
  const builder = new ImageBuilder(image);
  records.forEach((record, index) => builder.apply(record, baseOffset + index));
  return builder.build();
}
