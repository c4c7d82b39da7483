// Calls of `Admin` that the command needs, but that are left out of the published types.
import type { CommitTransactionRequest } from '@tidemark/messages';
import type { Admin } from '../admin-client.ts';

/**
 * Sends `RecordService.CommitTransaction` once, to a broker that responds. After a retriable error, the
 * outcome is unknown, and the caller must repeat the same request.
 */
export const commitNumbered = (
  admin: Admin,
  request: CommitTransactionRequest,
): Promise<{ readonly duplicate: boolean }> => admin.transactions.commitNumbered(request);

/** Creates a queue with the default options, unless it exists. */
export async function ensureQueue(admin: Admin, queue: string): Promise<void> {
  await admin.queues.declare(queue, {});
}
