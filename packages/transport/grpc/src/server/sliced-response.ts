// Encodes a response with long lists over several turns of the event loop. Concatenated protobuf messages
// decode as one message with the elements of all their lists, so each slice is encoded as a message of its
// own.

import type { LongWork } from '@tidemark/async';
import { EncodedMessage } from '../service-codecs.ts';

const SLICE_LENGTH = 64;

/** Resolves with an `EncodedMessage`, or with `response` itself if it has no long list. */
export async function encodeInSlices(
  response: object,
  work: Pick<LongWork, 'pause'>,
  serialize: (slice: object) => Buffer,
): Promise<object> {
  const lists = Object.entries(response).filter(
    (field): field is [string, unknown[]] => Array.isArray(field[1]) && field[1].length > SLICE_LENGTH,
  );
  if (lists.length === 0) return response;
  const parts = [serialize({ ...response, ...Object.fromEntries(lists.map(([name]) => [name, []])) })];
  for (const [name, list] of lists) {
    for (let at = 0; at < list.length; at += SLICE_LENGTH) {
      await work.pause();
      parts.push(serialize({ [name]: list.slice(at, at + SLICE_LENGTH) }));
    }
  }
  return new EncodedMessage(parts);
}
