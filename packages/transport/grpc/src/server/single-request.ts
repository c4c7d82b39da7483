// The request of a call without a request stream stays encoded until its handler takes it. Decoded, it can be
// a hundred times larger, and it may have to wait for the end of its stream or for the check of a password.

import { UndecodableRequest, type PricedMethod } from './decode-limits.ts';
import type { DecodingSteps } from './sliced-request.ts';

type RequestCodec = Pick<PricedMethod, 'requestDeserialize' | 'requestSteps'>;

export class EncodedRequest {
  readonly #bytes: Buffer;
  readonly #codec: RequestCodec;

  constructor(bytes: Buffer, codec: RequestCodec) {
    this.#bytes = bytes;
    this.#codec = codec;
  }

  decode(): unknown {
    return this.#codec.requestDeserialize(this.#bytes);
  }

  steps(): DecodingSteps | undefined {
    return this.#codec.requestSteps?.(this.#bytes);
  }
}

/**
 * Decodes the request of a call, once. It is removed from the call, which lives until the client has
 * closed the stream. Throws a `TidemarkError` if the request is malformed or too large.
 */
export function takeRequest<Request>(call: { request: Request | undefined }): Request {
  const request = call.request instanceof EncodedRequest ? call.request.decode() : call.request;
  call.request = undefined;
  if (request instanceof UndecodableRequest) throw request.error;
  return request as Request;
}

/**
 * Like `takeRequest`, but awaits `pause` between the slices of a request with long lists. For any other
 * request, it returns undefined and does nothing.
 */
export function takeLongRequest<Request>(
  call: { request: Request | undefined },
  pause: () => Promise<void>,
): Promise<Request> | undefined {
  const steps = call.request instanceof EncodedRequest ? call.request.steps() : undefined;
  if (steps === undefined) return undefined;
  call.request = undefined;
  return runSteps(steps, pause);
}

async function runSteps<Request>(steps: DecodingSteps, pause: () => Promise<void>): Promise<Request> {
  for (;;) {
    await pause();
    const { done, value } = steps.next();
    if (done === true) return takeRequest({ request: value as Request });
  }
}
