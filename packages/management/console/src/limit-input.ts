// The value of a quota or of a limit of a namespace, as people type it.

import { parseQuantity } from '@tidemark/config';
import * as z from 'zod';

const limit = (parse: (text: string) => number | undefined, expected: string) =>
  z
    .string()
    .max(64)
    .transform(parse)
    .pipe(z.number(`must be ${expected}`).positive('must be above 0'))
    .nullish()
    .describe('Null removes the limit.');

export const countLimitInput = limit(
  (text) => (/^\d{1,15}$/.test(text) ? Number(text) : undefined),
  'a whole number',
);
export const rateLimitInput = limit(Number, 'a number');
export const sizeLimitInput = limit(
  (text) => parseQuantity(/^\d+$/.test(text) ? `${text}b` : text, 'bytes'),
  'a size such as 500KiB or 10GiB',
);
