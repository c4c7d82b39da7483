// Carries the name of an error in the trailers of a failed call, as a google.rpc.ErrorInfo inside a
// google.rpc.Status. The status code alone is too coarse, and a proxy can produce the same codes.

import { Metadata } from '@grpc/grpc-js';
import protobuf from 'protobufjs/light.js';
import { errorTable, type ErrorName } from '@tidemark/core';

const TRAILER = 'grpc-status-details-bin';
const TYPE_NAME = 'google.rpc.ErrorInfo';
const TYPE_URL = `type.googleapis.com/${TYPE_NAME}`;
const DOMAIN = 'tidemark';

/** The value of a google.protobuf.Any is declared as an ErrorInfo here, which has the same encoding. */
const Status = protobuf.Type.fromJSON('Status', {
  fields: {
    code: { id: 1, type: 'int32' },
    message: { id: 2, type: 'string' },
    details: { id: 3, type: 'Any', rule: 'repeated' },
  },
  nested: {
    Any: { fields: { typeUrl: { id: 1, type: 'string' }, value: { id: 2, type: 'ErrorInfo' } } },
    ErrorInfo: { fields: { reason: { id: 1, type: 'string' }, domain: { id: 2, type: 'string' } } },
  },
});

interface Detail {
  readonly typeUrl: string;
  readonly value: { readonly reason: string; readonly domain: string } | null;
}

/** Returns the error's google.rpc.ErrorInfo, encoded, with the name of that type. */
export function errorDetails(name: ErrorName): { readonly type: string; readonly value: Uint8Array } {
  const type = Status.lookupType('ErrorInfo');
  return { type: TYPE_NAME, value: type.encode({ reason: name, domain: DOMAIN }).finish() };
}

/** `code` and `message` must equal those of the call's status, because client libraries compare them. */
export function errorTrailers(code: number, message: string, name: ErrorName): Metadata {
  const detail: Detail = { typeUrl: TYPE_URL, value: { reason: name, domain: DOMAIN } };
  const trailers = new Metadata();
  trailers.set(TRAILER, Buffer.from(Status.encode({ code, message, details: [detail] }).finish()));
  return trailers;
}

/** Returns undefined unless a broker has written the trailers, and this version knows its error. */
export function errorNameInTrailers(trailers: Metadata | undefined): ErrorName | undefined {
  const [bytes] = trailers?.get(TRAILER) ?? [];
  if (!(bytes instanceof Uint8Array)) return undefined;
  const info = decodeDetails(bytes).find(({ typeUrl }) => typeUrl === TYPE_URL)?.value;
  return info?.domain === DOMAIN && Object.hasOwn(errorTable, info.reason)
    ? (info.reason as ErrorName)
    : undefined;
}

function decodeDetails(bytes: Uint8Array): readonly Detail[] {
  try {
    return (Status.decode(bytes) as unknown as { readonly details: readonly Detail[] }).details;
  } catch {
    // A proxy can send details of other types, which may fail to decode. The error is then derived from the
    // status code alone.
    return [];
  }
}
