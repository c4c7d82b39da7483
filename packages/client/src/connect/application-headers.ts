// The headers that an application sees: all except Tidemark's own, such as those for job IDs and delays.
import type { RecordHeader } from '@tidemark/record';

/** Headers by name, without Tidemark's own `tidemark.*`. A name that repeats has its last value. */
export type ApplicationHeaders = Readonly<Record<string, Uint8Array | null>>;

export const isTidemarkHeader = ({ key }: RecordHeader): boolean => key.startsWith('tidemark.');

export function applicationHeaders(headers: readonly RecordHeader[]): ApplicationHeaders {
  return Object.fromEntries(
    headers.filter((header) => !isTidemarkHeader(header)).map(({ key, value }) => [key, value]),
  );
}
