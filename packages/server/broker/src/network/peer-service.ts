// PeerService, which only the PEER listener serves: a client could use it to impersonate any user.

import { defineStream, HANDLER_BYTES } from '@tidemark/api';
import { peerService, type ServiceRegistration } from '@tidemark/grpc';
import { streamCallHandler } from '../grpc/grpc-stream.ts';
import { forwardedMethods } from '../grpc/services.ts';
import { ForwardedCalls, type ForwardedCallStream } from './forwarded-calls.ts';
import type { LocalNode } from './served-call.ts';

export function peerServiceRegistration(local: LocalNode): ServiceRegistration {
  const node = { ...local, methods: forwardedMethods(local.context) };
  const handler = (name: string) =>
    streamCallHandler(
      node.context,
      defineStream({
        name,
        cost: HANDLER_BYTES,
        borrowsBytes: true,
        open: (_context, stream: ForwardedCallStream) => new ForwardedCalls(node, stream),
      }),
    );
  return [peerService, Object.fromEntries(Object.keys(peerService).map((name) => [name, handler(name)]))];
}
