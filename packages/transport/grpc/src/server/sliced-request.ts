// Decodes a request with long lists in steps, between which other work can run. Any run of the fields of a
// protobuf message is a message itself, so each slice is decoded by the decoder of the whole request.

import { MessageReader } from '../protobuf-wire.ts';
import type { MessageShape } from '../service-codecs.ts';

/** The number of top-level fields in a slice. Each element of a list is a field. */
export const SLICE_FIELDS = 512;

/** Yields after each step, and returns the request. Throws like the decoder. */
export type DecodingSteps = Generator<undefined, unknown>;

type Lists = Record<string, unknown[]>;

/** The result equals `decode(request)`, but the limits of `decode` apply only to each slice. */
export function* decodeInSlices(
  request: Buffer,
  { fields }: MessageShape,
  decode: (slice: Buffer) => unknown,
): DecodingSteps {
  const listFields = fields.filter(({ kind }) => kind === 'list');
  const lists: Lists = Object.fromEntries(listFields.map(({ name }) => [name, []]));
  const otherIds = new Set(fields.filter(({ kind }) => kind !== 'list').map(({ id }) => id));
  // A decoder gives absent fields their defaults, so the fields that are not lists must be decoded together.
  const others: Buffer[] = [];
  const reader = new MessageReader(request);
  while (reader.position < request.length) {
    const start = reader.position;
    const ownOthers: Buffer[] = [];
    for (let count = 0, at = start; count < SLICE_FIELDS && reader.next(); count++, at = reader.position) {
      reader.skip();
      if (otherIds.has(reader.field)) ownOthers.push(request.subarray(at, reader.position));
    }
    if (ownOthers.length > 0) others.push(Buffer.concat(ownOthers));
    const slice = decode(request.subarray(start, reader.position)) as Lists;
    for (const { name } of listFields) for (const element of slice[name]!) lists[name]!.push(element);
    yield;
  }
  return Object.assign(decode(Buffer.concat(others)) as object, lists);
}
