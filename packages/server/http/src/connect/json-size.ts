// Measures JSON without parsing it. `JSON.parse` cannot pause, and two bytes can become an object.

import { TidemarkError } from '@tidemark/core';
import { invalidRequest } from '../errors.ts';

export const MAX_JSON_BYTES = 1024 * 1024;
/** A request with this many objects, lists, elements and fields takes about one turn of the event loop. */
export const MAX_JSON_VALUES = 20_000;
/** No request of the API has half as many levels. */
const MAX_DEPTH = 32;
/** The heap of a parsed value, and of the field of a message that it becomes. */
const VALUE_BYTES = 400;
/** The text and its parsed strings can both take two bytes for each byte, and so can their conversions. */
const TEXT_FACTOR = 6;

const [QUOTE, BACKSLASH, COMMA, OPEN_LIST, CLOSE_LIST, OPEN_OBJECT, CLOSE_OBJECT] = Buffer.from('"\\,[]{}');

/** Returns the heap that the conversion of `json` can take. Throws if it has too many values or levels. */
export function jsonHeapBytes(json: Buffer): number {
  let valueCount = 1;
  let depth = 0;
  let isInString = false;
  for (let at = 0; at < json.length; at++) {
    const byte = json[at];
    if (byte === QUOTE) isInString = !isInString;
    else if (isInString) at += byte === BACKSLASH ? 1 : 0;
    else if (byte === COMMA) valueCount += 1;
    else if (byte === CLOSE_LIST || byte === CLOSE_OBJECT) depth -= 1;
    else if (byte === OPEN_LIST || byte === OPEN_OBJECT) {
      valueCount += 1;
      if (++depth > MAX_DEPTH)
        throw invalidRequest(`the JSON has more than ${MAX_DEPTH} levels; send the fields of the request`);
    }
  }
  if (valueCount <= MAX_JSON_VALUES) return valueCount * VALUE_BYTES + TEXT_FACTOR * json.length;
  const text = `the JSON has ${valueCount} values, above the limit of ${MAX_JSON_VALUES}; divide the request, or send it as application/proto`;
  throw new TidemarkError('MESSAGE_TOO_LARGE', text);
}
