// Recognizes the errors with which a broker rejects a request for lack of a permission.
import { TidemarkError } from '@tidemark/core';

export const isDenied = (error: unknown): boolean =>
  error instanceof TidemarkError && error.error.endsWith('AUTHORIZATION_FAILED');
