// Decodes Avro's binary encoding. Libraries generate code from a schema and build the whole value, which a
// broker must not do with untrusted input. Every value writes output, so the limit of the output also limits
// the work.

import * as z from 'zod';
import { DecodeError } from './decode-error.ts';
import type { Decoder } from './json-writer.ts';
import { mismatch, type WireReader } from './wire-reader.ts';

const MAX_SCHEMA_DEPTH = 64;
const typeName = z.string().max(500);

const definitionSchema = z.object({
  type: z.unknown(),
  name: typeName.default(''),
  namespace: typeName.nullish(),
  fields: z.array(z.object({ name: z.string(), type: z.unknown() })).default([]),
  symbols: z.array(z.string()).default([]),
  items: z.unknown().optional(),
  values: z.unknown().optional(),
  size: z.int().min(0).default(0),
  logicalType: z.unknown().optional(),
  scale: z.int().default(0),
});
type Definition = z.output<typeof definitionSchema>;

const readText = (input: WireReader): string => input.take(input.zigzag()).toString();

const PRIMITIVES: Readonly<Record<string, Decoder>> = {
  null: (_input, output) => output.value(null),
  boolean: (input, output) => output.value(input.take(1)[0] !== 0),
  int: (input, output) => output.value(input.zigzag()),
  long: (input, output) => output.value(input.zigzag()),
  float: (input, output) => output.float(input.take(4).readFloatLE()),
  double: (input, output) => output.value(input.take(8).readDoubleLE()),
  bytes: (input, output) => output.bytes(input.take(input.zigzag())),
  string: (input, output) => output.value(readText(input)),
};

interface Scope {
  /** Map from the full name of each known type to its decoder. */
  readonly types: Map<string, Decoder>;
  readonly namespace: string;
  readonly depth: number;
}

/** The last schema is that of the payload. Each one may use the types of earlier ones. Throws DecodeError. */
export function avroDecoder(schemas: readonly string[]): Decoder {
  const scope = { types: new Map(Object.entries(PRIMITIVES)), namespace: '', depth: 0 };
  const decode = schemas.map((text) => compile(parseJson(text), scope)).at(-1)!;
  // Confluent's serializers write a payload of the type `bytes` without its length.
  if (decode === PRIMITIVES['bytes'])
    return (input, output) => output.bytes(input.take(input.remainingBytes));
  return (input, output) => {
    decode(input, output);
    if (input.remainingBytes > 0) throw mismatch(`${input.remainingBytes} bytes follow the value`);
  };
}

function compile(schema: unknown, outer: Scope): Decoder {
  const scope = { ...outer, depth: outer.depth + 1 };
  if (scope.depth > MAX_SCHEMA_DEPTH) throw invalid(`it is nested more than ${MAX_SCHEMA_DEPTH} levels deep`);
  if (typeof schema === 'string') {
    const known = scope.types.get(fullName(schema, scope.namespace)) ?? scope.types.get(schema);
    if (known === undefined) throw invalid(`the type ${schema} is not defined`);
    return known;
  }
  if (Array.isArray(schema)) {
    const branches = schema.map((each) => compile(each, scope));
    return (input, output) => choose(branches, input)(input, output);
  }
  const { data, error } = definitionSchema.safeParse(schema);
  if (data === undefined) throw invalid(`${error.issues[0]!.path.join('.') || 'a type'} is malformed`);
  return compileDefinition(data, scope);
}

function compileDefinition(definition: Definition, scope: Scope): Decoder {
  const { type, logicalType, scale, size, symbols } = definition;
  const name = fullName(definition.name, definition.namespace ?? scope.namespace);
  const define = (decode: Decoder): Decoder => {
    scope.types.set(name, decode);
    return decode;
  };
  switch (type) {
    case 'record':
    case 'error': {
      // The record type is registered before its fields are compiled, because a field may refer to the type
      // recursively.
      const decode = define((input, output) =>
        output.nested('{}', () => {
          for (const field of fields) {
            output.name(field.name);
            field.decode(input, output);
          }
        }),
      );
      const inner = { ...scope, namespace: name.split('.').slice(0, -1).join('.') };
      const fields = definition.fields.map((field) => ({
        name: field.name,
        decode: compile(field.type, inner),
      }));
      return decode;
    }
    case 'enum':
      return define((input, output) => output.value(choose(symbols, input)));
    case 'fixed':
      return define((input, output) =>
        logicalType === 'decimal' ? output.decimal(input.take(size), scale) : output.bytes(input.take(size)),
      );
    case 'array':
      return blocks('[]', compile(definition.items, scope));
    case 'map':
      return blocks('{}', compile(definition.values, scope));
    default:
      if (type === 'bytes' && logicalType === 'decimal')
        return (input, output) => output.decimal(input.take(input.zigzag()), scale);
      return compile(type, scope);
  }
}

function blocks(brackets: '{}' | '[]', decodeItem: Decoder): Decoder {
  return (input, output) =>
    output.nested(brackets, () => {
      for (let count = input.zigzag(); count !== 0n; count = input.zigzag()) {
        // The size of the block follows a negative count.
        if (count < 0) input.zigzag();
        for (let left = count < 0 ? -count : count; left > 0; left--) {
          if (brackets === '{}') output.name(readText(input));
          decodeItem(input, output);
        }
      }
    });
}

function choose<Choice>(choices: readonly Choice[], input: WireReader): Choice {
  const index = input.zigzag();
  const choice = choices[Number(index)];
  if (choice === undefined)
    throw mismatch(`a union or enum with ${choices.length} choices has the index ${index}`);
  return choice;
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw invalid('it is not JSON');
  }
}

const fullName = (name: string, namespace: string): string =>
  name.includes('.') || namespace === '' ? name : `${namespace}.${name}`;

const invalid = (cause: string): DecodeError => new DecodeError(`The Avro schema is invalid: ${cause}.`);
