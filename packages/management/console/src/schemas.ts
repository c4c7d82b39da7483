// Parts of requests and responses that several endpoints have. Offsets and IDs with 64 bits are strings,
// because many JSON parsers would round them.

import * as z from 'zod';
import { errorSchema, isExpectedError, toApiError, type ExpectedError } from './errors.ts';

/** The name of a topic, group, user or other resource. */
export const nameInput = z.string().min(1).max(32_767);
export const offsetInput = z
  .string()
  .regex(/^\d{1,16}$/, 'must be an offset')
  .transform(Number)
  .pipe(z.int());
export const int64Output = z.union([z.number(), z.bigint()]).transform(String).pipe(z.string());
/** The error of one row or section. */
export const errorOutput = z.custom<ExpectedError>(isExpectedError).transform(toApiError).pipe(errorSchema);

/** The fields of a request for a list. */
export const pagingInput = {
  filter: z.string().max(1_000).default('').describe('Only rows that contain this text, in any case.'),
  page: z.int().min(1).default(1),
  pageSize: z.int().min(1).max(200).default(50),
};
type Paging = z.output<z.ZodObject<typeof pagingInput>>;

/** The fields of a response that contains one page of a list. */
export const pageOutput = <Row extends z.ZodType>(row: Row) => ({
  rows: z.array(row),
  total: z.int().describe('The number of rows that match the filter.'),
  page: z.int(),
  pageSize: z.int(),
});

/**
 * Selects the requested rows, or the last page if the list has become shorter. Fetch expensive details only
 * for these.
 */
export function pageOf<Row>(
  all: readonly Row[],
  { filter, page: wanted, pageSize }: Paging,
  textOf: (row: Row) => string,
) {
  const text = filter.trim().toLowerCase();
  const matching = text === '' ? all : all.filter((row) => textOf(row).toLowerCase().includes(text));
  const page = Math.max(1, Math.min(wanted, Math.ceil(matching.length / pageSize)));
  return {
    rows: matching.slice((page - 1) * pageSize, page * pageSize),
    total: matching.length,
    page,
    pageSize,
  };
}
