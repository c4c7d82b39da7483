// Errors as the API returns them, for a whole request or for one row of a list.

import { TidemarkError } from '@tidemark/core';
import { OperationError } from '@tidemark/operations';
import * as z from 'zod';

export const errorSchema = z.object({
  code: z.string().describe("Kafka's name of the error, or one of the console."),
  message: z.string(),
  suggestion: z.string().optional(),
});
export type ApiError = z.output<typeof errorSchema>;

export class HttpError extends Error {
  readonly status: number;
  readonly code: string;

  constructor(status: number, code: string, message: string) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

export type ExpectedError = HttpError | OperationError | TidemarkError;

/** Returns true for errors that are meant to be shown to the user. Any other error is a bug. */
export const isExpectedError = (error: unknown): error is ExpectedError =>
  error instanceof HttpError || error instanceof OperationError || error instanceof TidemarkError;

export function toApiError(error: ExpectedError): ApiError {
  if (error instanceof HttpError) return { code: error.code, message: error.message };
  if (error instanceof TidemarkError) return { code: error.error, message: messageOf(error) };
  const { problem, message } = error;
  const suggestion = problem.type === 'invalid-input' ? problem.suggestion : undefined;
  return { code: problem.type.toUpperCase().replaceAll('-', '_'), message, suggestion };
}

/**
 * Returns the message for the user. It rewrites gRPC's message for a failed connection, which contains
 * internal state and repeats the address.
 */
function messageOf({ detail }: TidemarkError): string {
  const [, address, cause] = /^(\S+): No connection established\b.*?\b(E[A-Z]{4,})\b/.exec(detail) ?? [];
  return address === undefined
    ? detail
    : `The node at ${address} is unreachable (${cause}). Check that it is running.`;
}

export function statusOf(error: ExpectedError): number {
  if (error instanceof HttpError) return error.status;
  const { code } = toApiError(error);
  if (code === 'SASL_AUTHENTICATION_FAILED') return 401;
  if (code.endsWith('_AUTHORIZATION_FAILED')) return 403;
  if (code === 'THROTTLING_QUOTA_EXCEEDED') return 429;
  if (code === 'UNKNOWN_SERVER_ERROR') return 500;
  if (code.startsWith('UNKNOWN_') || code.endsWith('_NOT_FOUND')) return 404;
  return error instanceof TidemarkError && error.retriable ? 503 : 400;
}

/** Turns an expected error into a value, so that one row or section does not fail the whole response. */
export async function attempt<T>(
  work: Promise<T>,
): Promise<{ value: T; error?: undefined } | { value?: undefined; error: ExpectedError }> {
  try {
    return { value: await work };
  } catch (error) {
    if (isExpectedError(error)) return { error };
    throw error;
  }
}
