// Creates the in-process `Admin` client through which an AdminService call reaches other brokers, with the
// permissions of its caller.

import { PARTITION_BYTES, type ApiCall } from '@tidemark/api';
import { Admin, type TopicDescription } from '@tidemark/client/admin';
import { chargeClient } from '../client-memory.ts';
import type { GatewayContext } from '../context.ts';

/**
 * Returns a client that is closed when the call ends. Each of its operations keeps trying for `timeoutMs`.
 */
export function openAdmin(context: GatewayContext, call: ApiCall, timeoutMs: number): Admin {
  const memory = chargeClient(context, call, 'admin');
  const config = { 'default.api.timeout.ms': timeoutMs, 'request.timeout.ms': timeoutMs };
  const admin = new Admin({ ...context.gateway.connect(call.caller), clock: context.clock, config });
  call.onEnd(() => void admin.close().finally(() => memory.close()));
  return admin;
}

/**
 * Charges a topic that the client has described, because it keeps the partitions until the call ends. Throws
 * THROTTLING_QUOTA_EXCEEDED.
 */
export function chargeTopic({ memory }: ApiCall, { partitions }: TopicDescription): void {
  memory.demandOrThrow(partitions.length * PARTITION_BYTES, 0);
}
