// QueueService.AddFlow and GetChildren.

import { allowAuthenticated, defineRequest, longWork, perItem, type ApiCall } from '@tidemark/api';
import type { LongWork } from '@tidemark/async';
import type { Flow, Queue } from '@tidemark/client';
import { addFlowWith, childrenOf } from '@tidemark/client/internal';
import { decodeUtf8, TidemarkError } from '@tidemark/core';
import type {
  AddFlowRequestOutput,
  AddFlowResponse,
  ChildInfo,
  FlowJobOutput,
  GetChildrenRequestOutput,
  GetChildrenResponse,
  NewJobOutput,
} from '@tidemark/messages';
import { invalidRequest } from '../invalid-request.ts';
import { maxEncodedBytes } from '../max-message-bytes.ts';
import { jobsBytes, toAddOptions } from './new-job.ts';
import { addWithin, defineQueueCall, PAGE_BYTES } from './queue-call.ts';
import { AS_BYTES, type JobData } from './queue-client.ts';
import type { QueueServiceContext } from './queue-gateway.ts';
import { ResultPage } from './result-page.ts';
import { RetryWindow } from './retry-window.ts';

const STATES = {
  completed: 'CHILD_STATE_COMPLETED',
  cancelled: 'CHILD_STATE_CANCELLED',
  dead: 'CHILD_STATE_DEAD',
  pending: 'CHILD_STATE_PENDING',
} as const;
/**
 * GetChildren stops adding children when its response reaches this size. Even if the last child brings a
 * result of 1 MiB, the response stays below the 4 MiB that gRPC clients accept by default.
 */
const RESPONSE_BYTES = 2 * 1024 * 1024;

/** The retry ID of a root that has an ID of its own. */
const FLOW_RETRY_ID_HEADER = 'tidemark.flow.retry.id';

const requestBytes = ({ jobs }: AddFlowRequestOutput) => jobsBytes(jobs.flatMap(({ job }) => job ?? []));

export const addFlow = defineRequest({
  name: 'AddFlow',
  cost: perItem,
  allow: allowAuthenticated,
  async handle(
    context: QueueServiceContext,
    request: AddFlowRequestOutput,
    call: ApiCall,
  ): Promise<AddFlowResponse> {
    const flow = await toFlow(request.jobs, longWork(context, call.caller));
    const { queue, job } = request.jobs[0]!;
    const window = new RetryWindow(context, queue, request.retryAgeMs);
    // A transaction cannot have record IDs, so only the ID of the root identifies the flow.
    const leftMs = window.leftMs({ hasUniqueId: flow.id !== undefined, hasRecordId: false });
    const limits = { queue, bytes: requestBytes(request), limitMs: leftMs || Infinity };
    return addWithin(context, call, limits, async (opened, tidemark) => {
      if (leftMs === 0) return { error: window.refusal };
      const { id, isDuplicate = false } = await addFlowWith(tidemark, flow, AS_BYTES as never);
      return { id, duplicate: isDuplicate && !(await isOwnRoot(opened, job!)) };
    });
  },
});

export const getChildren = defineQueueCall(
  'GetChildren',
  PAGE_BYTES,
  async (queue, { id, fromIndex }: GetChildrenRequestOutput): Promise<GetChildrenResponse> => {
    if (fromIndex < 0) throw invalidRequest(`from_index is ${fromIndex}; use 0 or more`);
    const results = new ResultPage(fromIndex, RESPONSE_BYTES);
    const all = await childrenOf(queue, id, (result, index) => results.add(index, result));
    const children: ChildInfo[] = [];
    for (let [at, bytes] = [fromIndex, 0]; at < all.length && bytes < RESPONSE_BYTES; at++) {
      const child = all[at]!;
      const { reason = '' } = child;
      const result = results.get(at);
      children.push({
        queue: child.queue,
        id: child.id,
        optional: child.optional,
        state: STATES[child.state],
        reason,
        ...(result && { result }),
      });
      bytes += maxEncodedBytes(children.at(-1));
    }
    return { children, total: all.length };
  },
);

/** Whether the job that has the ID of `root` was added by an earlier attempt of the same call. */
async function isOwnRoot(queue: Queue<JobData>, { id, retryId }: NewJobOutput): Promise<boolean> {
  if (retryId === '' || id === '') return retryId !== '';
  // If the caller may not read the job, it is still true that the ID is taken.
  const holder = await queue.find(id).catch((thrown: unknown) => {
    if (!(thrown instanceof TidemarkError)) throw thrown;
  });
  const value = holder?.record.headers.findLast(({ key }) => key === FLOW_RETRY_ID_HEADER)?.value;
  return value != null && decodeUtf8(value) === retryId;
}

/**
 * Builds the tree of a flow from the flat job list of a request, and returns the root. Throws INVALID_REQUEST
 * if the list is not a valid tree or uses an option that flows do not support.
 */
async function toFlow(jobs: readonly FlowJobOutput[], work: LongWork): Promise<Flow> {
  if (jobs.length === 0) throw new TidemarkError('INVALID_REQUEST', 'the flow has no jobs');
  if (jobs[0]!.optional) throw invalidRequest('jobs[0] is the root, which has no parent; remove `optional`');
  const flows: (Flow & { readonly children: Flow[] })[] = [];
  await work.forEach(jobs.entries(), ([at, { queue, job, parent, optional, failParentOnFailure }]) => {
    if (job === null || parent < 0 || parent >= Math.max(1, at)) {
      const text = `jobs[${at}] needs a \`job\`, and its \`parent\` must be the index of an earlier one; the first job is the root`;
      throw new TidemarkError('INVALID_REQUEST', text);
    }
    const { debounce, ...options } = toAddOptions(job, job.id === '' ? undefined : FLOW_RETRY_ID_HEADER);
    if (debounce !== undefined)
      throw new TidemarkError('INVALID_REQUEST', 'the jobs of a flow cannot be debounced');
    if (at > 0 && job.retryId !== '')
      throw invalidRequest(`jobs[${at}] has retry_id; only the root of a flow can have one`);
    const id = job.id || job.retryId || undefined;
    const data = job.data.length === 0 ? undefined : job.data;
    const flow = { queue, data, optional, failParentOnFailure, children: [], ...options, id };
    if (at > 0) flows[parent]!.children.push(flow);
    flows.push(flow);
  });
  return flows[0]!;
}
