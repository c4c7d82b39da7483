// Checks that grpc-js still has an internal member.

import { invariant } from '@tidemark/core';

export function requireInternal(isThere: boolean, member: string): asserts isThere {
  invariant(isThere, `@grpc/grpc-js has ${member}, which packages/grpc/src/grpc-internals uses`);
}
