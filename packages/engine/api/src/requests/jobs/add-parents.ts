// LogService.AddParents: registers parent jobs, which wait for their child jobs. The caller needs `write` on
// the parents' queue, and `read` on the children's queues because parents receive their children's results.

import { queueNotFound } from '@tidemark/controller';
import {
  failure,
  isFailure,
  jobEventsTopicName,
  type Failure,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import type { NewParent } from '@tidemark/delivery';
import {
  failureDetail,
  type AddParentsRequestOutput,
  type AddParentsResponse,
  type NewParentOutput,
} from '@tidemark/messages';
import { FLOW_LIMITS, isFlowToken, validateJobId } from '@tidemark/record';
import { checkedByHandler } from '../../access/access-rule.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import { perItem } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { waitForQuota } from '../../quotas/throttle.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { producePermission } from '../log/produce-permission.ts';
import { checkJobTransaction } from '../share/job-content.ts';

const BARRIER_MS = 5_000;

function recordBytes({ parents }: AddParentsRequestOutput): number {
  let bytes = 0;
  for (const { id, children } of parents)
    bytes += children.reduce((sum, child) => sum + 4 + child.id.length, 128 + id.length);
  return bytes;
}

export const addParents = defineRequest({
  name: 'AddParents',
  cost: perItem,
  allow: checkedByHandler,
  async handle(
    context: BrokerContext,
    request: AddParentsRequestOutput,
    call: ApiCall,
  ): Promise<AddParentsResponse> {
    const failed = await add(context, request, call);
    return failed === undefined ? {} : { error: failureDetail(failed) };
  },
});

async function add(
  context: BrokerContext,
  request: AddParentsRequestOutput,
  call: ApiCall,
): Promise<Failure | undefined> {
  const { eventLogs, metadata, namespaces } = context;
  const { queue, parents } = request;
  const childQueues = [...new Set(parents.flatMap(({ children }) => children.map((child) => child.queue)))];
  const mayRead = topicPermission(context, call.caller, 'read');
  let denied = topicPermission(context, call.caller, 'write')({ topic: queue, topicId: '' });
  for (const topic of childQueues) denied ??= mayRead({ topic, topicId: '' });
  const transaction = denied ?? checkJobTransaction(context, call.caller, request.transaction);
  if (isFailure(transaction)) return transaction;
  const invalid =
    parents.length === 0
      ? 'the request has no parents'
      : parents.map(faultOf).find((each) => each !== undefined);
  if (invalid !== undefined) return failure('INVALID_REQUEST', invalid);

  const bytes = recordBytes(request);
  const quota = context.quotas.of(call.caller);
  if (!quota.mayOverdraw()) await waitForQuota(context, 'producer_byte_rate', call);
  quota.use('producer_byte_rate', bytes);
  const missing = (): string | undefined =>
    metadata.image.topicByName(queue)?.id === request.topicId
      ? [queue, ...childQueues].find((each) => eventLogs.logOf(each) === undefined)
      : queue;
  // This broker may not know a new queue yet.
  const barrier = missing() === undefined ? undefined : await metadata.readBarrier(BARRIER_MS);
  if (isFailure(barrier)) return barrier;
  const unknown = missing();
  if (unknown !== undefined) return queueNotFound(unknown);
  // Check the event logs separately, because an ACL can deny reading a queue's results even though its jobs
  // are readable.
  for (const child of childQueues) denied ??= mayRead({ topic: jobEventsTopicName(child), topicId: '' });
  if (denied !== undefined) return denied;
  const full = namespaces.limiter.checkStorage(jobEventsTopicName(queue));
  const events = parents.map((parent) => toNewParent(context, request.topicId as TopicId, parent));
  const isFromWorker = request.completesOwnJob && producePermission(context, call.caller).isWorker(queue);
  return full ?? context.jobs.flows.addParents(eventLogs.logOf(queue)!, events, transaction, isFromWorker);
}

function faultOf({ id, token, partition, offset, children }: NewParentOutput): string | undefined {
  if (!isFlowToken(token)) return 'a token must have 16 to 64 letters, digits, - or _';
  if (partition < 0 || offset < 0 || offset >= Number.MAX_SAFE_INTEGER - 1)
    return `a parent has the offset ${offset} in partition ${partition}`;
  if (children.length === 0 || children.length > FLOW_LIMITS.children)
    return `a parent has ${children.length} children; use 1 to ${FLOW_LIMITS.children}`;
  if (children.some((child) => child.optional && child.failParentOnFailure))
    return 'an optional child cannot fail its parent';
  let fault = validateJobId(id);
  for (const child of children) fault ??= validateJobId(child.id);
  return fault && `a job ID ${fault}`;
}

function toNewParent(
  { clock, eventLogs }: BrokerContext,
  topicId: TopicId,
  parent: NewParentOutput,
): NewParent {
  const { id, token, offset } = parent;
  const indexes = new Map<string, number>();
  const children = parent.children.map((child) => {
    if (!indexes.has(child.queue)) indexes.set(child.queue, indexes.size);
    const onFailure = child.optional ? 'continue' : child.failParentOnFailure ? 'fail' : 'wait';
    return { queue: indexes.get(child.queue)!, id: child.id, onFailure } as const;
  });
  const queues = [...indexes.keys()].map((name) => ({ name, logId: eventLogs.logOf(name)! }));
  const position = { topicId, partition: parent.partition as PartitionIndex, offset, leaderEpoch: -1 };
  const timeMs = clock.wallMs();
  return {
    id,
    event: {
      type: 'parent',
      ...position,
      timeMs,
      addedMs: timeMs,
      name: '',
      attempt: 0,
      token,
      queues,
      children,
    },
  };
}
