// Decodes a request with long lists in steps, between which other work can run. Any run of the fields of a
// protobuf message is a message itself, so each slice is decoded by the decoder of the whole request. A slice
// of a nested message is presented to it as a request that contains nothing else.

import { MessageReader, varintBytes, WIRE_BYTES, writeVarint } from '../protobuf-wire.ts';
import type { MessageShape } from '../service-codecs.ts';

/** A slice ends after this many fields. Each element of a list is a field. */
export const SLICE_FIELDS = 512;
/**
 * A slice also ends at this size, because its fields can contain lists. A larger message is divided itself.
 */
export const SLICE_BYTES = 8 * 1024;

/** Yields after each step, and returns the request. Throws like the decoder. */
export type DecodingSteps = Generator<undefined, unknown>;

type Field = MessageShape['fields'][number];
type Message = Record<string, unknown>;

/** The request, or a message within it. */
interface Part {
  readonly shape: MessageShape;
  readonly start: number;
  readonly end: number;
  /** Decodes the fields of this message between two positions of the request. */
  readonly decode: (start: number, end: number) => Message;
}

/**
 * The result equals `decode(request)`, including its views of `request`. But the limits of `decode` apply
 * only to each slice, and a oneof that is set twice is always refused.
 */
export const decodeInSlices = (
  request: Buffer,
  shape: MessageShape,
  decode: (slice: Buffer) => unknown,
): DecodingSteps =>
  decodePart(request, {
    shape,
    start: 0,
    end: request.length,
    decode: (start, end) => decode(request.subarray(start, end)) as Message,
  });

function* decodePart(request: Buffer, part: Part): Generator<undefined, Message> {
  const message = part.decode(part.start, part.start);
  const oneofs = new Set<string>();
  /** The fields that occur in the current slice. */
  const present = new Set<Field>();
  let [start, count] = [part.start, 0];
  const endSlice = (end: number): void => {
    if (present.size > 0) {
      const slice = part.decode(start, end);
      for (const field of present) merge(message, field, slice);
    }
    present.clear();
    [start, count] = [end, 0];
  };
  const reader = new MessageReader(request, part.start, part.end);
  let field: Field | undefined;
  for (let at = start; reader.next(); at = reader.position) {
    if (field?.id !== reader.field) field = part.shape.fields.find(({ id }) => id === reader.field);
    if (field?.oneof !== undefined) claimOneof(oneofs, field.oneof);
    let length = 0;
    if (field?.message === undefined || field.kind === 'map') reader.skip();
    else length = reader.skipContents();
    if (length > SLICE_BYTES) {
      endSlice(at);
      start = reader.position;
      merge(message, field!, yield* decodeNested(request, part, field!, start - length, start));
      continue;
    }
    if (field !== undefined) present.add(field);
    if (++count < SLICE_FIELDS && reader.position - start < SLICE_BYTES) continue;
    endSlice(reader.position);
    yield;
  }
  endSlice(part.end);
  return message;
}

/** Returns a slice of `parent` with only one field, whose contents are between `start` and `end`. */
function* decodeNested(
  request: Buffer,
  parent: Part,
  { id, name, kind, message }: Field,
  start: number,
  end: number,
): Generator<undefined, Message> {
  const decode = (from: number, to: number): Message => {
    const value = decodeAsField(request, parent, id, from, to)[name];
    return (kind === 'list' ? (value as unknown[])[0] : value) as Message;
  };
  const nested = yield* decodePart(request, { shape: message!, start, end, decode });
  const slice = decodeAsField(request, parent, id, start, start);
  slice[name] = kind === 'list' ? [nested] : nested;
  return slice;
}

/**
 * Decodes a range of the request as if it were the whole contents of a field of `parent`. Handlers rely on
 * byte fields being views of the request, so the range is not copied. Instead, a tag and a length briefly
 * replace the bytes before it. They always fit, because the field's real tag and length are no shorter.
 */
function decodeAsField(request: Buffer, parent: Part, id: number, start: number, end: number): Message {
  const tag = id * 8 + WIRE_BYTES;
  const tagAt = start - varintBytes(tag) - varintBytes(end - start);
  const replaced = new Uint8Array(request.subarray(tagAt, start));
  writeVarint(request, writeVarint(request, tagAt, tag), end - start);
  try {
    return parent.decode(tagAt, end);
  } finally {
    request.set(replaced, tagAt);
  }
}

/** The decoder cannot notice fields of a oneof that are in different slices. */
function claimOneof(claimed: Set<string>, oneof: string): void {
  // An optional field has a oneof of its own, whose name begins with an underscore.
  if (oneof.startsWith('_')) return;
  if (claimed.has(oneof)) throw new Error(`a message must have only one field of ${oneof}`);
  claimed.add(oneof);
}

/** Lists and maps grow. Of any other field, the last value counts. */
function merge(message: Message, { name, kind, oneof }: Field, slice: Message): void {
  if (kind === 'list')
    for (const element of slice[name] as unknown[]) (message[name] as unknown[]).push(element);
  else if (kind === 'map') Object.assign(message[name] as object, slice[name]);
  else message[name] = slice[name];
  if (oneof !== undefined && oneof in slice) message[oneof] = slice[oneof];
}
