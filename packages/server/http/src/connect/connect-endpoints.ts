// Serves the unary RPCs of `tidemark.v1` with the Connect protocol (connectrpc.com/docs/protocol), in JSON
// and in Protobuf.

import { isPublicPath, methodSchemas } from '@tidemark/grpc';
import { HttpError, invalidRequest, quoted } from '../errors.ts';
import { jsonReply, plainBody, type Endpoint, type Plan } from '../plan.ts';
import type { Exchange } from '../transport/exchange.ts';
import type { BodyLimit } from '../transport/request-body.ts';
import { jsonHeapBytes, MAX_JSON_BYTES } from './json-size.ts';

const JSON_TYPE = /^application\/json\s*(;\s*charset="?utf-8"?)?$/i;
const PROTO_TYPE = 'application/proto';
const JSON_BODY: BodyLimit = {
  maxBytes: MAX_JSON_BYTES,
  advice: `divide the request, or send it as ${PROTO_TYPE}`,
};

/** Most nodes never get JSON, so they do not load the library that converts it. */
const loadCodec = () => import('./json-codec.ts');
let codec: ReturnType<typeof loadCodec> | undefined;

const jsonPlan = (rpc: string): Plan => ({
  rpc,
  body: JSON_BODY,
  async run(calls, body) {
    const { requestFromJson, responseToJson } = await (codec ??= loadCodec());
    const objects = await calls.chargeObjects(jsonHeapBytes(body));
    const request = requestFromJson(rpc, body);
    objects?.close();
    return jsonReply(responseToJson(rpc, await calls.encoded(rpc, request)));
  },
});

const protoPlan = (rpc: string, maxRequestBytes: number): Plan => ({
  rpc,
  body: plainBody(maxRequestBytes),
  run: async (calls, body) => ({
    status: 200,
    headers: { 'content-type': PROTO_TYPE },
    body: await calls.encoded(rpc, body),
  }),
});

function planCall(rpc: string, { headers, target }: Exchange, maxRequestBytes: number): Plan {
  const { 'content-type': type = '', 'connect-protocol-version': version = '1' } = headers;
  if (target !== rpc)
    throw invalidRequest('this call takes no parameters in its URL; put them into the body');
  if (version !== '1')
    throw invalidRequest(`Connect-Protocol-Version is ${quoted(String(version))}; use 1, or leave it out`);
  if (JSON_TYPE.test(type)) return jsonPlan(rpc);
  if (type.toLowerCase() === PROTO_TYPE) return protoPlan(rpc, maxRequestBytes);
  const text = `Content-Type is ${quoted(type)}; use application/json, as curl --json does, or ${PROTO_TYPE}`;
  throw new HttpError(415, 'INVALID_REQUEST', text, { 'accept-post': `application/json, ${PROTO_TYPE}` });
}

function rejectStream(): never {
  const text = 'this RPC is a stream; use gRPC over HTTP/2, or the server-sent events of the paths below /v1';
  throw new HttpError(415, 'INVALID_REQUEST', text);
}

/** The endpoint of each RPC, by `/package.Service/Method`. */
export const CONNECT_ENDPOINTS: ReadonlyMap<string, Endpoint> = new Map(
  methodSchemas()
    .filter(({ path }) => isPublicPath(path))
    .map(({ path, requestStream, responseStream }): [string, Endpoint] => [
      path,
      {
        kind: 'connect',
        rpc: path,
        plan: requestStream || responseStream ? rejectStream : (...input) => planCall(path, ...input),
      },
    ]),
);
