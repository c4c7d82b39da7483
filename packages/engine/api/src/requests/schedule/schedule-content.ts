// Converts key, value and headers of scheduled records.

import type { ScheduleContent } from '@tidemark/messages';
import { decodePayload, encodePayload } from '@tidemark/schedule';

export function decodeScheduleContent(payload: Uint8Array): ScheduleContent {
  const { key, value, headers } = decodePayload(payload);
  return {
    ...(key === null ? {} : { key }),
    ...(value === null ? {} : { value }),
    headers: headers.map((header) =>
      header.value === null ? { key: header.key } : { key: header.key, value: header.value },
    ),
  };
}

/** The size of key, value and headers. */
export const scheduleContentBytes = ({ key, value, headers = [] }: ScheduleContent): number =>
  headers.reduce(
    (sum, header) => sum + (header.key?.length ?? 0) + (header.value?.length ?? 0),
    (key?.length ?? 0) + (value?.length ?? 0),
  );

export function encodeScheduleContent({ key, value, headers = [] }: ScheduleContent): Uint8Array {
  return encodePayload({
    key: key ?? null,
    value: value ?? null,
    headers: headers.map((header) => ({ key: header.key ?? '', value: header.value ?? null })),
  });
}
