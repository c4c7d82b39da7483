// Creates the error for an invalid request field. The caller receives the gRPC status INVALID_ARGUMENT.

import { TidemarkError } from '@tidemark/core';

export const invalidRequest = (text: string): TidemarkError => new TidemarkError('INVALID_REQUEST', text);
