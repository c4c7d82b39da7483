// Decodes Protobuf in Confluent's framing. It shows what the payload contains: absent fields are left out,
// and unknown ones have their number as name.

import { DecodeError } from './decode-error.ts';
import type { Decoder, JsonWriter } from './json-writer.ts';
import type { ProtoField, ProtoMessage } from './proto-schema.ts';
import { mismatch, WireReader } from './wire-reader.ts';

const [VARINT, FIXED_64, DELIMITED, FIXED_32] = [0, 1, 2, 5];
/**
 * The fields of a message are collected before any is written, so the limit of the output does not apply to
 * them.
 */
const MAX_FIELDS = 50_000;

type Scalar = readonly [wireType: number, decode: Decoder];

const scalar = (
  wireType: number,
  read: (input: WireReader) => string | number | bigint | boolean,
): Scalar => [wireType, (input, output) => output.value(read(input))];
const readInt32 = (input: WireReader): number => Number(BigInt.asIntN(32, input.varint()));

const SCALARS: ReadonlyMap<string, Scalar> = new Map(
  Object.entries<Scalar>({
    bool: scalar(VARINT, (input) => input.varint() !== 0n),
    int32: scalar(VARINT, readInt32),
    int64: scalar(VARINT, (input) => BigInt.asIntN(64, input.varint())),
    uint32: scalar(VARINT, (input) => BigInt.asUintN(32, input.varint())),
    uint64: scalar(VARINT, (input) => input.varint()),
    sint32: scalar(VARINT, (input) => input.zigzag()),
    sint64: scalar(VARINT, (input) => input.zigzag()),
    fixed32: scalar(FIXED_32, (input) => input.take(4).readUInt32LE()),
    sfixed32: scalar(FIXED_32, (input) => input.take(4).readInt32LE()),
    fixed64: scalar(FIXED_64, (input) => input.take(8).readBigUInt64LE()),
    sfixed64: scalar(FIXED_64, (input) => input.take(8).readBigInt64LE()),
    double: scalar(FIXED_64, (input) => input.take(8).readDoubleLE()),
    string: scalar(DELIMITED, (input) => input.take(input.remainingBytes).toString()),
    float: [FIXED_32, (input, output) => output.float(input.take(4).readFloatLE())],
    bytes: [DELIMITED, (input, output) => output.bytes(input.take(input.remainingBytes))],
  }),
);

/** One occurrence of a field. */
interface WireValue {
  readonly wireType: number;
  readonly bytes: Buffer;
}

/** Creates a decoder from the top-level message types of a schema. */
export function protobufDecoder(messages: readonly ProtoMessage[]): Decoder {
  return (input, output) => {
    // The payload begins with a list of indexes: the path to its message type within the schema. An empty
    // list selects the first message type.
    const indexCount = Number(input.zigzag());
    let message = messages[indexCount === 0 ? 0 : Number(input.zigzag())];
    for (let at = 1; at < indexCount && message !== undefined; at++)
      message = message.nested[Number(input.zigzag())];
    if (message === undefined || indexCount < 0) throw mismatch('the schema has no message with its index');
    new MessageWriter(output).write(message, [
      { wireType: DELIMITED, bytes: input.take(input.remainingBytes) },
    ]);
  };
}

class MessageWriter {
  readonly #output: JsonWriter;
  #fieldCount = 0;

  constructor(output: JsonWriter) {
    this.#output = output;
  }

  /** Several `parts` are merged into one message. */
  write({ fields, isDecimal = false }: ProtoMessage, parts: readonly WireValue[]): void {
    const found = this.#collect(parts);
    if (isDecimal) {
      const [unscaled, scale] = [1, 3].map((id) => found.get(id)?.at(-1)?.bytes ?? Buffer.of(0));
      this.#output.decimal(unscaled!, readInt32(new WireReader(scale!)));
      return;
    }
    this.#output.nested('{}', () => {
      for (const [id, values] of found) {
        const field = fields.get(id) ?? { name: String(id), isRepeated: values.length > 1, type: '' };
        this.#output.name(field.name);
        if (field.isRepeated)
          this.#output.nested('[]', () => values.forEach((each) => this.#writeField(field, [each])));
        else this.#writeField(field, values);
      }
    });
  }

  #writeField({ name, type, isRepeated }: ProtoField, values: readonly WireValue[]): void {
    if (typeof type === 'object' && 'fields' in type) {
      this.write(type, values);
      return;
    }
    const { wireType, bytes } = values.at(-1)!;
    const input = new WireReader(bytes);
    const [expected, decode] = scalarOf(type, wireType);
    if (wireType === expected) decode(input, this.#output);
    else if (isRepeated && wireType === DELIMITED)
      while (input.remainingBytes > 0) decode(input, this.#output);
    else throw mismatch(`the field ${name} has the wire type ${wireType} instead of ${expected}`);
  }

  #collect(parts: readonly WireValue[]): ReadonlyMap<number, readonly WireValue[]> {
    const found = new Map<number, WireValue[]>();
    for (const part of parts) {
      if (part.wireType !== DELIMITED) throw mismatch(`a message has the wire type ${part.wireType}`);
      for (const input = new WireReader(part.bytes); input.remainingBytes > 0;) {
        if (++this.#fieldCount > MAX_FIELDS)
          throw new DecodeError(`The payload has more than ${MAX_FIELDS} fields. Download it instead.`);
        const tag = input.varint();
        const [id, wireType] = [Number(tag >> 3n), Number(tag & 7n)];
        if (id === 0) throw mismatch('a field has the number 0');
        if (!found.has(id)) found.set(id, []);
        found.get(id)!.push({ wireType, bytes: takeValue(input, wireType) });
      }
    }
    return found;
  }
}

function scalarOf(type: string | ReadonlyMap<number, string>, wireType: number): Scalar {
  if (typeof type === 'string')
    return SCALARS.get(type) ?? [wireType, SCALARS.get(wireType === VARINT ? 'uint64' : 'bytes')![1]];
  return scalar(VARINT, (input) => {
    const id = readInt32(input);
    return type.get(id) ?? id;
  });
}

function takeValue(input: WireReader, wireType: number): Buffer {
  if (wireType === VARINT) return input.varintBytes();
  if (wireType === DELIMITED) return input.take(input.varint());
  if (wireType === FIXED_32 || wireType === FIXED_64) return input.take(wireType === FIXED_32 ? 4 : 8);
  throw new DecodeError(
    `The payload has a field with the wire type ${wireType}, which the console cannot decode.`,
  );
}
