// Records of the metadata log. Replaying them in order yields the cluster's metadata. A record contains a
// decision, not a request, so replay cannot fail and needs no clock, random numbers or configuration.
//
// A record consists of frame version, type code, key and fields. Stored images use the same encoding: the
// code and key are the key of an entry, and the fields are its value.

import { type FieldCodecs, FieldReader, FieldWriter, MalformedRecord } from '@tidemark/codec';
import { type Failure, type KeyValueEntry } from '@tidemark/core';
import {
  FrameFields,
  NewerVersion,
  expectEndOfFrame,
  readFrame,
  decodeFailure,
  writeFrame,
} from './frame.ts';
import type { ImageDraft } from './image/image-draft.ts';
import type { RecordOf, RecordSchema } from './records/record.ts';
import * as registry from './records/registry.ts';

export type MetadataRecord = RecordOf<(typeof registry)[keyof typeof registry]>;
export type MetadataRecordType = MetadataRecord['type'];
export type PartitionRecord = RecordOf<typeof registry.partition>;
export type PartitionChangeRecord = RecordOf<typeof registry.partitionChange>;

export type AnyRecordSchema = RecordSchema<string, FieldCodecs, FieldCodecs, FieldCodecs>;
/** In the order of their codes. */
export const recordSchemas = (Object.values(registry) as unknown as AnyRecordSchema[]).sort(
  (a, b) => a.code - b.code,
);

interface Layout {
  readonly schema: AnyRecordSchema;
  readonly key: FrameFields;
  readonly fields: FrameFields;
}

const layouts = recordSchemas.map((schema): Layout => {
  return {
    schema,
    key: new FrameFields(schema.key),
    fields: new FrameFields(schema.fields, schema.optional),
  };
});
const layoutByType = new Map(layouts.map((layout) => [layout.schema.type, layout]));
const layoutByCode = new Map(layouts.map((layout) => [layout.schema.code, layout]));

/** Reads a record whose key and fields may be in different places. */
function readRecord(layout: Layout, keys: FieldReader, values: FieldReader): MetadataRecord {
  const { type } = layout.schema;
  const record = { type };
  layout.key.readRequired(keys, record);
  layout.fields.read(values, record, type);
  expectEndOfFrame(keys);
  expectEndOfFrame(values);
  return record as unknown as MetadataRecord;
}

function layoutOf(code: number): Layout {
  const layout = layoutByCode.get(code);
  if (layout === undefined) throw new NewerVersion(`type ${code}`);
  return layout;
}

export function encodeMetadataRecord(record: MetadataRecord): Uint8Array {
  const layout = layoutByType.get(record.type)!;
  const writer = new FieldWriter();
  writeFrame(writer, layout.schema.code);
  layout.key.writeRequired(writer, record);
  layout.fields.write(writer, record);
  return writer.finish();
}

export const recordSchemaOf = (type: MetadataRecordType): AnyRecordSchema => layoutByType.get(type)!.schema;

/** Applies the record to the draft. `offset` is its offset in the metadata log. */
export function replayRecord(draft: ImageDraft, record: MetadataRecord, offset: number): void {
  recordSchemaOf(record.type).apply(draft, record, offset);
}

export type DecodedMetadataRecord = { readonly ok: true; readonly record: MetadataRecord } | Failure;

/**
 * Keeps no reference to `bytes`. Unknown types and fields are rejected with UNSUPPORTED_VERSION, because
 * skipping them would make this node's image differ from the others. All other errors are CORRUPT_MESSAGE.
 */
export function decodeMetadataRecord(bytes: Uint8Array): DecodedMetadataRecord {
  try {
    const reader = new FieldReader(bytes);
    return { ok: true, record: readRecord(layoutOf(readFrame(reader)), reader, reader) };
  } catch (error) {
    return decodeFailure(error, 'metadata record', NEWER_VERSION_MESSAGE);
  }
}

export const NEWER_VERSION_MESSAGE =
  'It was written by a newer version, or by an incompatible development build: use that version to start this node.';

/** First byte of the keys of a stored image. */
export const IMAGE_PREFIX = 0x69;

export function entryKey({ type }: Pick<AnyRecordSchema, 'type'>, key: object): Uint8Array {
  const layout = layoutByType.get(type)!;
  const writer = new FieldWriter(32);
  writer.byte(IMAGE_PREFIX);
  writer.unsigned(layout.schema.code);
  layout.key.writeRequired(writer, key);
  return writer.finish();
}

export function entryValue({ type }: Pick<AnyRecordSchema, 'type'>, fields: object): Uint8Array {
  const writer = new FieldWriter(32);
  layoutByType.get(type)!.fields.write(writer, fields);
  return writer.finish();
}

/** Throws `MalformedRecord` or `NewerVersion`. */
export function decodeEntry({ key, value }: KeyValueEntry): MetadataRecord {
  const reader = new FieldReader(key);
  if (reader.byte() !== IMAGE_PREFIX) throw new MalformedRecord('has a key that does not match its fields');
  const layout = layoutOf(reader.unsigned());
  const { stored, storedOfTopic, type } = layout.schema;
  if ((stored ?? storedOfTopic) === undefined) throw new MalformedRecord(`has an entry of type ${type}`);
  return readRecord(layout, reader, new FieldReader(value));
}
