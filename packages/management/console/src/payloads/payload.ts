// Keys, values and headers as the API returns them: their first bytes and their real size. Null differs from
// empty, and headers can repeat.

import type { RecordView } from '@tidemark/operations';
import * as z from 'zod';

export const payloadSchema = z
  .object({
    base64: z.string().describe('The first bytes.'),
    sizeBytes: z.int().describe('The size of the whole payload.'),
  })
  .nullable();
export type Payload = z.output<typeof payloadSchema>;

/** The fields of a response for what `cutContent` returns. */
export const contentOutput = {
  key: payloadSchema,
  value: payloadSchema,
  headers: z.array(z.object({ key: z.string(), value: payloadSchema })),
  headerCount: z.int().describe('Also counts the headers that were left out.'),
};
export type RecordContent = z.output<z.ZodObject<typeof contentOutput>>;

export const LIST_BYTES = 1024;
export const DETAIL_BYTES = 64 * 1024;
/**
 * Each header counts this many extra bytes towards the size limit, so that the number of empty headers is
 * limited, too.
 */
const HEADER_OVERHEAD_BYTES = 32;

export function cutPayload(bytes: Uint8Array | null, maxBytes: number): Payload {
  return (
    bytes && { base64: Buffer.from(bytes.subarray(0, maxBytes)).toString('base64'), sizeBytes: bytes.length }
  );
}

/** `maxBytes` applies to the key, to the value, and to all headers together. */
export function cutContent(
  { key, value, headers }: Pick<RecordView, 'key' | 'value' | 'headers'>,
  maxBytes: number,
): RecordContent {
  const shown: RecordContent['headers'] = [];
  // One large header must not hide the others.
  const maxValueBytes = maxBytes / 4;
  let leftBytes = maxBytes;
  for (const header of headers) {
    leftBytes -=
      HEADER_OVERHEAD_BYTES + header.key.length + Math.min(header.value?.length ?? 0, maxValueBytes);
    if (leftBytes < 0) break;
    shown.push({ key: header.key, value: cutPayload(header.value, maxValueBytes) });
  }
  return {
    key: cutPayload(key, maxBytes),
    value: cutPayload(value, maxBytes),
    headers: shown,
    headerCount: headers.length,
  };
}
