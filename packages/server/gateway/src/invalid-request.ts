// The error for a field that cannot be honored. Its status is INVALID_ARGUMENT.

import { TidemarkError } from '@tidemark/core';

export const invalidRequest = (text: string): TidemarkError => new TidemarkError('INVALID_REQUEST', text);
