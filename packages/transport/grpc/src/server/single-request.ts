// The request of a call without a request stream stays encoded until its handler takes it. Decoded, it can be
// a hundred times larger, and it may have to wait for the end of its stream or for the check of a password.

import { UndecodableRequest } from './decode-limits.ts';

export class EncodedRequest {
  readonly decode: () => unknown;

  constructor(bytes: Buffer, decode: (bytes: Buffer) => unknown) {
    this.decode = () => decode(bytes);
  }
}

/**
 * Decodes the request of a call, once. It is removed from the call, which grpc-js keeps until the client has
 * closed the stream. Throws a `TidemarkError` if the request is malformed or too large.
 */
export function takeRequest<Request>(call: { request: Request | undefined }): Request {
  const request = call.request instanceof EncodedRequest ? call.request.decode() : call.request;
  call.request = undefined;
  if (request instanceof UndecodableRequest) throw request.error;
  return request as Request;
}
