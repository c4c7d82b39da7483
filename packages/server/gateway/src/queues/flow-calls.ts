// QueueService.AddFlow and GetChildren.

import { allowAuthenticated, defineRequest, longWork, perItem, type ApiCall } from '@tidemark/api';
import type { LongWork } from '@tidemark/async';
import type { Flow } from '@tidemark/client';
import { addFlowWith, childrenOf } from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';
import type {
  AddFlowRequestOutput,
  AddFlowResponse,
  ChildInfo,
  FlowJobOutput,
  GetChildrenRequestOutput,
  GetChildrenResponse,
} from '@tidemark/messages';
import { invalidRequest } from '../invalid-request.ts';
import { maxEncodedBytes } from '../max-message-bytes.ts';
import { jobsBytes, toAddOptions } from './new-job.ts';
import { addWithin, defineQueueCall, PAGE_BYTES } from './queue-call.ts';
import { AS_BYTES } from './queue-client.ts';
import type { QueueServiceContext } from './queue-gateway.ts';
import { ResultPage } from './result-page.ts';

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
    const size = { queue: request.jobs[0]!.queue, bytes: requestBytes(request) };
    const { id, isDuplicate = false } = await addWithin(context, call, size, (_, tidemark) =>
      addFlowWith(tidemark, flow, AS_BYTES as never),
    );
    return { id, duplicate: isDuplicate };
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
    const { debounce, ...options } = toAddOptions(job);
    if (debounce !== undefined)
      throw new TidemarkError('INVALID_REQUEST', 'the jobs of a flow cannot be debounced');
    if (job.retryId !== '')
      throw invalidRequest('the jobs of a flow cannot have retry_id; give the root an id');
    const data = job.data.length === 0 ? undefined : job.data;
    const flow = { queue, data, optional, failParentOnFailure, children: [], ...options };
    if (at > 0) flows[parent]!.children.push(flow);
    flows.push(flow);
  });
  return flows[0]!;
}
