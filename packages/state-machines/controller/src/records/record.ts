// Defines a type of metadata record: its fields, their effect on the image, and the records that restore this
// state from a stored image. The binary formats are derived from it; see metadata-record.ts.

import type { FieldCodecs, FieldsOf } from '@tidemark/codec';
import type { OptionalFields } from '../frame.ts';
import type { ImageDraft } from '../image/image-draft.ts';
import type { ImageContents, TopicImage } from '../image/metadata-image.ts';
import type { VersionedSchema } from '../metadata-version.ts';

/** A record to store, as key and other fields, or undefined in their place to delete it. */
type StoredChange<K extends FieldCodecs, F extends FieldCodecs, O extends FieldCodecs> = readonly [
  key: FieldsOf<K>,
  fields: (FieldsOf<F> & OptionalFields<O>) | undefined,
];

export interface RecordSchema<
  T extends string,
  K extends FieldCodecs,
  F extends FieldCodecs,
  O extends FieldCodecs,
> extends VersionedSchema<keyof O> {
  readonly type: T;
  /**
   * Must never change or be reused. Stored images are loaded in the order of codes, so a topic precedes its
   * partitions.
   */
  readonly code: number;
  /**
   * What the record is about. In a stored image, a later record with the same key replaces the earlier one.
   */
  readonly key: K;
  readonly fields: F;
  /** Fields that are usually undefined. Later versions may append more, with an entry in `fieldFormats`. */
  readonly optional?: O;
  /** Replays the record, without clock, randomness or configuration. */
  readonly apply: (
    draft: ImageDraft,
    record: { readonly type: T } & FieldsOf<K> & FieldsOf<F> & OptionalFields<O>,
    offset: number,
  ) => void;
  /**
   * Changes that turn the stored `before` into `now`. Must skip shared parts, and must not depend on the
   * history of the images.
   */
  readonly stored?: (now: ImageContents, before: ImageContents) => Iterable<StoredChange<K, F, O>>;
  /** Like `stored`, for state that belongs to a topic. `now` is undefined if the topic was deleted. */
  readonly storedOfTopic?: (
    now: TopicImage | undefined,
    before: TopicImage | undefined,
  ) => Iterable<StoredChange<K, F, O>>;
}

export function defineRecord<
  const T extends string,
  K extends FieldCodecs,
  F extends FieldCodecs,
  // oxlint-disable-next-line typescript/no-generated-empty-object-type -- most records have no optional fields
  O extends FieldCodecs = Readonly<Record<never, never>>,
>(schema: RecordSchema<T, K, F, O>): RecordSchema<T, K, F, O> {
  return schema;
}

/** The type of a record. */
export type RecordOf<S> =
  S extends RecordSchema<infer T, infer K, infer F, infer O>
    ? { readonly type: T } & FieldsOf<K> & FieldsOf<F> & OptionalFields<O>
    : never;

/** The keys whose values differ, with the value in `now`. */
export function changedValues<K, V>(
  now: ReadonlyMap<K, V> = new Map<K, V>(),
  before: ReadonlyMap<K, V> = new Map<K, V>(),
): readonly (readonly [K, V | undefined])[] {
  if (now === before) return [];
  const deleted = [...before.keys()].filter((key) => !now.has(key)).map((key) => [key, undefined] as const);
  return [...deleted, ...[...now].filter(([key, value]) => before.get(key) !== value)];
}
