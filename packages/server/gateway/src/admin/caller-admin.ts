// Creates the in-process `Admin` client through which an AdminService call reaches other brokers, with the
// permissions of its caller.

import type { ApiCall } from '@tidemark/api';
import { Admin } from '@tidemark/client/admin';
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
