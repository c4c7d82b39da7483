export * from './field-codec.ts';
export * from './owner.ts';
export * as kafkaTypes from './kafka/kafka-types.ts';
export { MAX_ITEMS, WireError, WireReader, type ItemLimit } from './kafka/reader.ts';
export {
  Field,
  MessageSchema,
  type AnyFields,
  type FieldDescription,
  type OptionalField,
  type Received,
  type Sent,
  type Shape,
} from './kafka/schema.ts';
export { StoredFormat, versionOf } from './kafka/stored-format.ts';
export * as storedTypes from './kafka/stored-types.ts';
export { skipTagged } from './kafka/struct.ts';
export { isTooLong, MAX_STRING_BYTES, WireWriter } from './kafka/writer.ts';
