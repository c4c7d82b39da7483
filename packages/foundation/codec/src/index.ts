export * from './field-codec.ts';
export * from './owner.ts';
export * as kafkaTypes from './kafka/kafka-types.ts';
export { DEFAULT_MAX_ENTRIES, ProtocolError, WireReader, type EntryLimit } from './kafka/reader.ts';
export {
  Field,
  MessageSchema,
  type AnyFields,
  type FieldDescription,
  type DecodedFields,
  type EncodableFields,
} from './kafka/schema.ts';
export { StoredFormat, versionOf } from './kafka/stored-format.ts';
export * as storedTypes from './kafka/stored-types.ts';
export { skipTaggedFields } from './kafka/struct.ts';
export { exceedsMaxStringBytes, MAX_STRING_BYTES, WireWriter } from './kafka/writer.ts';
/** @public The declarations that the compiler writes for other packages refer to this type. */
export type { OptionalField } from './kafka/schema.ts';
