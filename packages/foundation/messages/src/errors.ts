// The errors of responses. Errors of single items, such as a partition, are returned in the response. Only
// requests that are invalid as a whole fail: with a thrown `MalformedRequest` or `TidemarkError`, which the
// adapters convert to their protocol.

import { errorTable, type TidemarkError, type ErrorName, type Failure } from '@tidemark/core';
import type { ErrorDetail } from './generated/messages.ts';

/** `controller` is set only for NOT_CONTROLLER, by handlers that know the controller. */
export type ResponseError = Required<Omit<ErrorDetail, 'controller'>> & Pick<ErrorDetail, 'controller'>;

export function errorDetail(error: ErrorName, message: string): ResponseError {
  const { code, retriable } = errorTable[error];
  return { code, name: error, message, retriable };
}

export function failureDetail(failure: Failure): ResponseError {
  return errorDetail(failure.error, failure.message);
}

export function errorDetailFromThrown(thrown: TidemarkError): ResponseError {
  return errorDetail(thrown.error, thrown.detail);
}

/** The request is invalid as a whole, so the error cannot be assigned to a partition. */
export class MalformedRequest extends Error {
  override readonly name = 'MalformedRequest';
}
