// The public calls that manage queues. The Node client sends the internal requests instead: it must be able
// to use an existing queue while no controller is reachable, and brokers refuse public calls then.

import { queueFieldOf } from '@tidemark/config';
import { queueNotFound } from '@tidemark/controller';
import { MAX_INT32, TidemarkError } from '@tidemark/core';
import type {
  AlterQueueRequestOutput,
  AlterQueueResponse,
  DeclareQueueRequestOutput,
  DeclareQueueResponse,
  DeleteQueueRequestOutput,
  DeleteQueueResponse,
  DescribeQueueRequestOutput,
  DescribeQueueResponse,
  ErrorDetail,
  ListQueuesRequestOutput,
  ListQueuesResponse,
  QueueOptionsOutput,
} from '@tidemark/messages';
import { waitForBrokersToApply } from '@tidemark/quorum';
import type { NodeContext } from '../../node-context.ts';
import { defineAdminCall, orThrow, requireName, throwIfFailed } from '../../public/admin-call.ts';
import { fieldInRange } from '../../public/field-range.ts';
import { pageByName } from '../../public/name-page.ts';
import { runRequest } from '../../run-request.ts';
import { describeQueues } from '../queues/describe-queues.ts';
import { ensureQueue } from '../queues/ensure-queue.ts';
import { removeQueue } from '../queues/remove-queue.ts';
import { updateQueue } from '../queues/update-queue.ts';

export const declareQueue = defineAdminCall(
  'DeclareQueue',
  async (context: NodeContext, request: DeclareQueueRequestOutput, call): Promise<DeclareQueueResponse> => {
    const { queue, options } = request;
    requireName('queue', queue);
    checkOptions(options);
    // Errors of this lookup are ignored, because a caller may be allowed to create a queue but not to
    // describe it. The declaration below reports its own errors.
    const { results = [] } = await runRequest(context, describeQueues, { queue, allowStale: false }, call);
    for (const existing of results) {
      requireAtLeast('partition_count', request.partitionCount, existing.partitionCount!);
      requireAtLeast('replication_factor', request.replicationFactor, existing.replicationFactor!);
    }
    const declaration = { ...request, createOnly: false, validateOnly: false };
    const { isCreated = false, optionsError = null } = orThrow(
      withOptionFields(await runRequest(context, ensureQueue, declaration, call)),
    );
    orThrow(withOptionFields({ error: optionsError }));
    throwIfFailed(await waitForBrokersToApply(context, call));
    return { created: isCreated };
  },
);

export const alterQueue = defineAdminCall(
  'AlterQueue',
  async (context: NodeContext, request: AlterQueueRequestOutput, call): Promise<AlterQueueResponse> => {
    requireName('queue', request.queue);
    checkOptions(request.options);
    orThrow(
      withOptionFields(await runRequest(context, updateQueue, { ...request, validateOnly: false }, call)),
    );
    return {};
  },
);

export const deleteQueue = defineAdminCall(
  'DeleteQueue',
  async (context: NodeContext, request: DeleteQueueRequestOutput, call): Promise<DeleteQueueResponse> => {
    requireName('queue', request.queue);
    orThrow(await runRequest(context, removeQueue, request, call));
    return {};
  },
);

export const describeQueue = defineAdminCall(
  'DescribeQueue',
  async (
    context: NodeContext,
    { queue }: DescribeQueueRequestOutput,
    call,
  ): Promise<DescribeQueueResponse> => {
    requireName('queue', queue);
    const { results = [] } = orThrow(
      await runRequest(context, describeQueues, { queue, allowStale: false }, call),
    );
    if (results[0] === undefined) throw TidemarkError.from(queueNotFound(queue));
    return { queue: results[0] };
  },
);

export const listQueues = defineAdminCall(
  'ListQueues',
  async (context: NodeContext, request: ListQueuesRequestOutput, call): Promise<ListQueuesResponse> => {
    const { results = [] } = orThrow(
      await runRequest(context, describeQueues, { queue: '', allowStale: false }, call),
    );
    const { items, nextPageToken } = pageByName(request, results, ({ queue }) => queue!);
    return { queues: items, nextPageToken };
  },
);

/**
 * Rejects a backoff that sets both `initial_ms` and `delays_ms`. The controller validates everything else,
 * but it receives the options as group settings, in which this conflict is no longer visible.
 */
function checkOptions(options: QueueOptionsOutput | null): void {
  const backoff = options?.backoff;
  if (backoff != null && backoff.initialMs !== 0 && backoff.delaysMs.length > 0)
    throw new TidemarkError('INVALID_REQUEST', 'backoff has initial_ms and delays_ms; set only one');
}

/** The controller's errors name group settings. This puts the field of `QueueOptions` before each of them. */
function withOptionFields<Result extends { readonly error?: ErrorDetail | null }>(result: Result): Result {
  const message = result.error?.message?.replace(/\bshare(\.[a-z]+)+/g, (setting) => {
    const field = queueFieldOf(setting).replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
    return field === setting ? setting : `options.${field} (${setting})`;
  });
  return message === undefined ? result : { ...result, error: { ...result.error, message } };
}

function requireAtLeast(field: string, declared: number, actual: number): void {
  if (fieldInRange(field, declared, 1, MAX_INT32) === undefined || declared <= actual) return;
  const text = `${field} is ${declared}, but the queue exists with ${actual}; raise that first, or leave the field at 0`;
  throw new TidemarkError('POLICY_VIOLATION', text);
}
