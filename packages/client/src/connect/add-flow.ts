// Adds a flow (a tree of jobs) in one transaction.
//
// The tree is written level by level from the root, because each child names its parent, and the parent's ID
// can be derived from its offset. Finally, each parent's list of children is written to the event log of the
// parent's queue.
import { randomUUID } from 'node:crypto';
import { inspect } from 'node:util';
import { TidemarkError } from '@tidemark/core';
import {
  childrenHeader,
  DELIVER_AT_HEADER,
  derivedJobId,
  FLOW_LIMITS,
  HELD,
  formatParentLink,
  JOB_PARENT_HEADER,
  type RecordHeader,
} from '@tidemark/record';
import type { ParentToAdd } from '../jobs/flows.ts';
import { newMemberId } from '../group/member-identity.ts';
import type { Receipt } from '../producer/receipt.ts';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import { addResult, type AddResult } from './add-result.ts';
import type { FormatOptions } from './data-format.ts';
import { addOptionNames } from './job-options.ts';
import type { AddOptions } from './queue-arguments.ts';
import { Queue } from './queue.ts';
import type { SharedClients } from './shared-clients.ts';
import {
  MAX_TRANSACTION_BYTES,
  writeBytes,
  type BufferedFlow,
  type BufferedWrite,
} from './transaction-buffer.ts';

/**
 * A job of a flow: the options of `Queue.add`, plus the children that must finish before the job runs. A job
 * with children cannot use `delay` or `at`.
 */
export interface Flow extends Omit<AddOptions, 'debounce' | 'transaction'> {
  /** A `Queue`, which is created if it does not exist, or the name of an existing queue. */
  readonly queue: string | Pick<Queue, 'counts' | 'name'>;
  readonly data?: unknown;
  /**
   * The jobs that must finish before this job runs. A job can have up to 20,000 children, and a flow up to 32
   * levels and 100,000 jobs.
   */
  readonly children?: readonly Flow[] | undefined;
  /**
   * If this child is dead, cancelled or drained, or its queue is deleted, its parent runs without its result.
   * Default: false.
   */
  readonly optional?: boolean | undefined;
  /**
   * If true and this child becomes dead, its parent becomes dead too, instead of waiting for the child to be
   * resent. Set it on every level through which a failure should propagate. It cannot be combined with
   * `optional`. Default: false.
   */
  readonly failParentOnFailure?: boolean | undefined;
}

export type FlowOptions = Pick<AddOptions, 'transaction'>;

interface FlowJob {
  readonly flow: Flow;
  readonly parent: FlowJob | undefined;
  /** The position of this job in its parent's list of children. */
  readonly index: number;
  /** The serialized job. The headers that link it to its parent and children are added when it is sent. */
  readonly write: BufferedWrite;
  readonly children: FlowJob[];
  /** The job's identity once its record is stored. Each attempt of the transaction overwrites it. */
  stored?: { readonly id: string; readonly token: string; readonly receipt: Receipt };
}

const flowOptions = createPropertyCheck<Flow>(
  { queue: true, data: true, children: true, optional: true, failParentOnFailure: true, ...addOptionNames },
  {
    queueName: 'use queue',
    transaction: 'pass it in the second argument: addFlow(flow, { transaction })',
    opts: 'put the options beside data',
    ignoreDependencyOnFailure: 'use optional',
  },
);
const addFlowOptions = createPropertyCheck<FlowOptions>({ transaction: true });
const WAIT_FOR_CHILDREN: RecordHeader = { key: DELIVER_AT_HEADER, value: Buffer.from(HELD) };

/**
 * Implements `Tidemark.addFlow`. `format` serializes the data of jobs whose queue is given by name instead of
 * as a `Queue`.
 */
export function addFlow(
  clients: SharedClients,
  flow: Flow,
  options: FlowOptions,
  format: FormatOptions<never>,
): Promise<AddResult> {
  let writes: BufferedWrite[];
  const create = (): BufferedWrite[] => {
    requireKnownProperties('addFlow', addFlowOptions, options);
    return (writes = serializeFlow(clients, flow, format));
  };
  // JavaScript callers may pass null or undefined. Tolerate that here, so that `create` can report a proper
  // error.
  const root = (flow as Flow | null | undefined) ?? {};
  return clients.writeFlow(create, options.transaction, (receipt) =>
    addResult(root, receipt, () => writes[0]!),
  );
}

/** Validates and serializes all jobs of a flow. The first write in the result is the root job. */
function serializeFlow(clients: SharedClients, root: Flow, format: FormatOptions<never>): BufferedWrite[] {
  const { random } = clients.options;
  const newToken = (): string => (random === undefined ? randomUUID() : newMemberId(random));
  /** The parent jobs that the current attempt of the transaction has stored. */
  let parents: readonly FlowJob[] = [];
  const buffered: BufferedFlow = {
    storeJobs: async (store) => {
      parents = [];
      for (const level of levels) {
        const tokens = level.map(({ children }) => (children.length === 0 ? '' : newToken()));
        const receipts = await store(
          level.map(({ write }) => write),
          (at) => flowHeaders(level[at]!, tokens[at]!),
        );
        for (const [at, job] of level.entries()) {
          const receipt = receipts[at]!;
          if (receipt.isDuplicateJob === true) {
            if (job.parent === undefined) return;
            throw takenError(job);
          }
          job.stored = { id: job.flow.id ?? derivedJobId(receipt), token: tokens[at]!, receipt };
        }
      }
      parents = levels.flat().filter(({ children }) => children.length > 0);
    },
    addParents: (producer, sourceQueue) =>
      clients.provisioner.admin.queues.flows.addParents(parents.map(toParent), producer, sourceQueue),
  };
  const serializeJob = queueResolver(clients, format);
  const levels = groupByDepth(root, (...job) => Object.assign(serializeJob(...job), { flow: buffered }));
  return levels.flat().map(({ write }) => write);
}

type SerializeJob = (queue: Flow['queue'], data: unknown, options: AddOptions) => BufferedWrite;

function queueResolver(clients: SharedClients, format: FormatOptions<never>): SerializeJob {
  const named = new Map<string, { readonly queue: Queue<never>; readonly setUp: () => Promise<unknown> }>();
  return (given, data, options) => {
    if (given instanceof Queue) return given.toWrite(data, options);
    if (typeof given !== 'string')
      throw invalid(`queue is ${inspect(given, { depth: 0 })}; pass a Queue or the name of one`);
    let known = named.get(given);
    if (known === undefined) {
      const { provisioner } = clients;
      const setUp = async (): Promise<void> => {
        const { queues } = provisioner.admin;
        if ((await queues.find(given, { allowStale: true })) !== undefined) return;
        // A worker of this process may be creating the queue right now, so wait for that before reporting it
        // as missing.
        await provisioner.queue(given).settled;
        await queues.describe(given);
      };
      named.set(given, (known = { queue: new Queue(clients, given, format), setUp }));
    }
    return { record: known.queue.toWrite(data as never, options).record, setUp: known.setUp };
  };
}

/**
 * Validates a flow and groups its jobs by depth. Throws INVALID_REQUEST, RECORD_LIST_TOO_LARGE, or the error
 * of `Queue.add` for an invalid job.
 */
function groupByDepth(root: Flow, serializeJob: SerializeJob): FlowJob[][] {
  let [count, bytes] = [0, 0];
  const create = (flow: Flow, parent: FlowJob | undefined, index: number): FlowJob => {
    if (typeof (flow as unknown) !== 'object' || (flow as unknown) === null)
      throw invalid(`a job of the flow is ${inspect(flow)}; pass an object such as { queue, data }`);
    requireKnownProperties('addFlow', flowOptions, flow);
    const { queue, data, children = [], optional = false, failParentOnFailure = false, ...options } = flow;
    if (!Array.isArray(children))
      throw invalid(`children is ${inspect(children, { depth: 0 })}; pass an array`);
    for (const [name, value] of Object.entries<unknown>({ optional, failParentOnFailure }))
      if (typeof value !== 'boolean') throw invalid(`${name} is ${inspect(value)}; use true or false`);
    if (failParentOnFailure && parent === undefined)
      throw invalid('the root has no parent to fail; set failParentOnFailure on its children');
    if (failParentOnFailure && optional)
      throw invalid('an optional child cannot fail its parent; set either optional or failParentOnFailure');
    for (let above = parent; above !== undefined; above = above.parent)
      if (above.flow === flow) throw invalid('the flow has a cycle: a job is among its own descendants');
    if (children.length > FLOW_LIMITS.children)
      throw invalid(
        `a job has ${children.length} children, above the limit of ${FLOW_LIMITS.children}; add a level of parents`,
      );
    if (children.length > 0 && (options.delay ?? options.at) !== undefined)
      throw invalid(
        'a job with children runs when they have ended, so it can have no delay; delay the children instead',
      );
    const write = serializeJob(queue, data, options);
    if (++count > FLOW_LIMITS.jobs || (bytes += writeBytes(write)) > MAX_TRANSACTION_BYTES) {
      const text = `the flow has more than ${FLOW_LIMITS.jobs} jobs or ${MAX_TRANSACTION_BYTES} bytes; divide it`;
      throw new TidemarkError('RECORD_LIST_TOO_LARGE', text);
    }
    const job = { flow, parent, index, write, children: [] };
    parent?.children.push(job);
    return job;
  };
  const levels: FlowJob[][] = [];
  for (let level = [create(root, undefined, 0)]; level.length > 0;) {
    if (levels.push(level) > FLOW_LIMITS.depth)
      throw invalid(`the flow has more than ${FLOW_LIMITS.depth} levels; divide it`);
    level = level.flatMap((job) =>
      Array.from(job.flow.children ?? [], (child, at) => create(child, job, at)),
    );
  }
  return levels;
}

function flowHeaders({ parent, index }: FlowJob, token: string): readonly RecordHeader[] {
  const headers = token === '' ? [] : [childrenHeader(token), WAIT_FOR_CHILDREN];
  if (parent !== undefined) {
    const { id, token: parentToken, receipt } = parent.stored!;
    const link = formatParentLink({
      token: parentToken,
      index,
      topicId: receipt.topicId,
      queue: parent.write.record.topic,
      id,
    });
    headers.push({ key: JOB_PARENT_HEADER, value: Buffer.from(link) });
  }
  return headers;
}

function toParent({ write, stored, children }: FlowJob): ParentToAdd {
  const { id, token, receipt } = stored!;
  const { topicId, partition, offset } = receipt;
  const listed = children.map((child) => ({
    queue: child.write.record.topic,
    id: child.stored!.id,
    optional: child.flow.optional === true,
    failParentOnFailure: child.flow.failParentOnFailure === true,
  }));
  return { queue: write.record.topic, topicId, parent: { id, token, partition, offset, children: listed } };
}

const takenError = ({ flow, write }: FlowJob): TidemarkError =>
  new TidemarkError(
    'DUPLICATE_RESOURCE',
    `the flow was not added, because the ID ${JSON.stringify(flow.id)} of a child is taken in ${write.record.topic}; use a higher revision, another ID, or none`,
  );

const invalid = (text: string): TidemarkError => new TidemarkError('INVALID_REQUEST', `addFlow: ${text}`);
