// Arbitrary commands, responses and metadata records, derived from their schemas.

import fc, { type Arbitrary } from 'fast-check';
import type { DescribedCodec } from '@tidemark/codec';
import {
  commandSchemas,
  recordSchemas,
  type CommandType,
  type ControllerCommand,
  type ControllerResponses,
  type MetadataRecord,
} from '@tidemark/controller';
import { errorTable, topicIdFromBytes, type ErrorName, type Failure } from '@tidemark/core';

const text = fc.string({ unit: 'grapheme', maxLength: 20 });

/** Any value that the codec can write. */
function valueOf({ values }: DescribedCodec): Arbitrary<unknown> {
  switch (values?.kind) {
    case 'integer': {
      const { minimum: min, maximum: max } = values;
      return fc.oneof(
        fc.integer({ min, max: Math.min(max, 300) }),
        fc.maxSafeInteger().map((n) => clamp(n, min, max)),
      );
    }
    case 'double':
      return fc.double({ noDefaultInfinity: true, noNaN: true });
    case 'text':
      return text;
    case 'topic name':
      return fc.stringMatching(/^[a-zA-Z0-9_-]{1,40}$/);
    case 'uuid':
      return fc.uint8Array({ minLength: 16, maxLength: 16 }).map(topicIdFromBytes);
    case 'bytes':
      return fc.uint8Array({ maxLength: 70 });
    case 'text map':
      return fc.array(fc.tuple(text, text), { maxLength: 4 }).map((pairs) => new Map(pairs));
    case 'constant':
      return fc.constant(values.value);
    case 'either':
      return fc.oneof(...values.of.map(valueOf));
    case 'list':
      return fc.array(valueOf(values.of), { maxLength: 4 });
    case 'struct':
      return fieldsOf(values.fields);
    case undefined:
      throw new Error('a codec does not describe its values');
  }
}

const clamp = (n: number, min: number, max: number): number => min + (Math.abs(n) % (max - min + 1));

/** Undefined fields are absent, as after decoding. */
function fieldsOf(fields: Readonly<Record<string, DescribedCodec>>): Arbitrary<object> {
  const shape = Object.fromEntries(Object.entries(fields).map(([name, codec]) => [name, valueOf(codec)]));
  return fc
    .record(shape)
    .map((value) => Object.fromEntries(Object.entries(value).filter(([, field]) => field !== undefined)));
}

/** Required fields, and some of the optional ones. */
function sparseFields(
  required: Readonly<Record<string, DescribedCodec>>,
  optional: Readonly<Record<string, DescribedCodec>> = {},
): Arbitrary<object> {
  return fc.subarray(Object.keys(optional)).chain((present) => {
    const some = Object.fromEntries(present.map((name) => [name, optional[name]!]));
    return fieldsOf({ ...required, ...some });
  });
}

const schemaOf = (type: CommandType) => commandSchemas.find((schema) => schema.type === type)!;

export const commandTypes = commandSchemas.map(({ type }) => type) as CommandType[];

export function commandOf(type: CommandType): Arbitrary<ControllerCommand> {
  const { fields, optional } = schemaOf(type);
  return sparseFields(fields, optional).map((values) => ({ type, ...values }) as ControllerCommand);
}

export function responseOf<T extends CommandType>(type: T): Arbitrary<ControllerResponses[T]> {
  return fieldsOf(schemaOf(type).response) as Arbitrary<ControllerResponses[T]>;
}

export const anyFailure: Arbitrary<Failure> = fc.record({
  ok: fc.constant(false as const),
  error: fc.constantFrom(...(Object.keys(errorTable) as ErrorName[])),
  message: text,
});

export const anyRecord: Arbitrary<MetadataRecord> = fc.oneof(
  ...recordSchemas.map(({ type, key, fields, optional }) =>
    sparseFields({ ...key, ...fields }, optional).map((values) => ({ type, ...values }) as MetadataRecord),
  ),
);
