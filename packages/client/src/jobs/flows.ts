// Stores the list of a job's children in the event log of the job's queue, and reads the children and their
// outcomes back.
import { TidemarkError } from '@tidemark/core';
import { logService, throwFromDetail } from '@tidemark/grpc';
import type { JobEventOutput, NewParent } from '@tidemark/messages';
import { flowTokenOf, parentLinkOf, type RecordHeader } from '@tidemark/record';
import type { TransactionalProducer } from '../producer/producer-identity.ts';
import type { AdminContext } from '../admin/admin-context.ts';
import { isDenied } from './denied.ts';
import type { AwaitedChild, ChildJob, ChildrenSummary } from './flow-types.ts';
import { firstPosition, isEventOf, type JobEventLog, type JobPosition } from './job-event-log.ts';
import { decodeJson, EVENT_TYPES, type JsonDecoder } from './job-events.ts';
import type { JobIds } from './job-ids.ts';

export interface ParentToAdd {
  readonly queue: string;
  readonly topicId: string;
  readonly parent: NewParent;
}

/** The fields of a parent job that are needed to look up its children. */
export interface ParentReference {
  readonly id: string;
  /** The topic to which the job was sent. */
  readonly topic: string;
  readonly record: { readonly headers: readonly RecordHeader[] };
}

/** Converts the result of the child with this index. It is called at most once for each child. */
export type ResultDecoder = (result: Uint8Array, index: number) => unknown;

const TYPES = ['JOB_EVENT_TYPE_PARENT', 'JOB_EVENT_TYPE_CHILDREN'] as const;
const MISSING = 'the job is missing from its queue; if that lasts, cancel its parent';
const PAGE_EVENTS = 100;
const MAX_AWAITED = 20;
/** Maximum size of one parent's list of children. AddParents requests are also split at about this size. */
const MAX_LIST_BYTES = 2 * 1024 * 1024;

export class FlowCalls {
  readonly #context: AdminContext;
  readonly #log: JobEventLog;
  readonly #ids: Pick<JobIds, 'findDead' | 'findUnfinished' | 'locate'>;

  constructor(
    context: AdminContext,
    log: JobEventLog,
    ids: Pick<JobIds, 'findDead' | 'findUnfinished' | 'locate'>,
  ) {
    this.#context = context;
    this.#log = log;
    this.#ids = ids;
  }

  /**
   * Adds the lists of children to the open transaction of the producer, which may complete a job of
   * `sourceQueue`.
   */
  async addParents(
    all: readonly ParentToAdd[],
    { transactionalId, producerId, producerEpoch }: TransactionalProducer,
    sourceQueue?: string,
  ): Promise<void> {
    const transaction = { transactionalId, producerId, producerEpoch };
    const requests: { queue: string; topicId: string; parents: NewParent[]; bytes: number }[] = [];
    for (const { queue, topicId, parent } of all) {
      const bytes = listBytes(parent);
      let request = requests.findLast((each) => each.topicId === topicId);
      if (request === undefined || request.bytes + bytes > MAX_LIST_BYTES)
        requests.push((request = { queue, topicId, parents: [], bytes: 0 }));
      request.parents.push(parent);
      request.bytes += bytes;
    }
    for (const { queue, topicId, parents } of requests) {
      const request = { queue, topicId, parents, transaction, completesOwnJob: queue === sourceQueue };
      throwFromDetail((await this.#context.any.read(logService.AddParents, request)).error);
    }
  }

  /**
   * Reads the children of a job and their outcomes. Returns undefined if the event log no longer contains the
   * list of children.
   *
   * With `isConfirmed`, missing events are looked up again on a leader that the controllers have confirmed.
   * That prevents this race:
   * 1. The leader of the event log is cut off and replaced, and does not know it yet.
   * 2. The children end, and the new leader stores their outcomes and starts the parent.
   * 3. The parent's worker asks the old leader, and sees pending children or none at all.
   */
  async #children(
    queue: string,
    { id, topic, record }: ParentReference,
    decode: ResultDecoder,
    { isConfirmed }: { readonly isConfirmed: boolean },
  ): Promise<ChildJob[] | undefined> {
    const token = flowTokenOf(record.headers);
    // A job without a flow token has no children. Neither has a job that reached this queue through a
    // binding: it is a copy, and the children belong to the original.
    if (token === undefined || topic !== queue) return [];
    let children: ChildJob[] | undefined;
    const query = { id, types: [...TYPES], fromOffset: 0, maxCount: PAGE_EVENTS, linearizable: false };
    while (children?.every(hasEnded) !== true) {
      const page = await this.#log.read(queue, query);
      // Earlier jobs may have used the same ID, so select this job's events by its flow token.
      for (const event of page.events.filter((each) => each.token === token)) {
        if (event.type === TYPES[0]) children ??= event.children.map(toPendingChild);
        else if (children !== undefined) addOutcomes(children, event, decode);
      }
      if (page.atEnd && (query.linearizable || !isConfirmed)) break;
      query.linearizable ||= page.atEnd;
      query.fromOffset = page.nextOffset;
    }
    return children;
  }

  /**
   * Returns the children of a job in the order in which the flow lists them, or an empty list if it has none.
   * Rejects with RESOURCE_NOT_FOUND if the event log no longer contains the children.
   */
  async requireChildren(
    queue: string,
    job: ParentReference,
    decode: ResultDecoder = decodeJson,
  ): Promise<ChildJob[]> {
    const children = await this.#children(queue, job, decode, { isConfirmed: true });
    if (children !== undefined) return children;
    const text = `the event log of ${queue} does not have the children of job ${JSON.stringify(job.id)}; after its end, they stay only for keepFinished`;
    throw new TidemarkError('RESOURCE_NOT_FOUND', text);
  }

  /**
   * Summarizes which children a job still waits for. Returns undefined if the job has no children or the
   * event log no longer contains them.
   */
  async summary(
    queue: string,
    job: ParentReference,
    decode: JsonDecoder,
  ): Promise<ChildrenSummary | undefined> {
    const children = await this.#children(queue, job, () => undefined, { isConfirmed: false });
    if (children === undefined || children.length === 0) return undefined;
    const open = ['dead', 'pending'].flatMap((state) =>
      children.filter((child) => child.state === state && !hasEnded(child)),
    );
    const waitingFor = await Promise.all(
      open
        .slice(0, MAX_AWAITED)
        .map((child) => this.#awaited(child, flowTokenOf(job.record.headers)!, decode)),
    );
    return { total: children.length, ended: children.length - open.length, waitingFor };
  }

  async #progress(queue: string, id: string, position: JobPosition, attempts: number, decode: JsonDecoder) {
    const { events } = await this.#log.last(queue, id, [EVENT_TYPES.progress], 1);
    const latest = events.find((event) => isEventOf(event, position) && event.attempt >= attempts);
    return latest && { progress: decode(latest.value) };
  }

  async #awaited(
    { queue, id, state, reason }: ChildJob,
    token: string,
    decode: JsonDecoder,
  ): Promise<AwaitedChild> {
    try {
      const job = (await this.#ids.findUnfinished(queue, id)) ?? (await this.#ids.findDead(queue, id));
      // The job that was found is a later revision that reuses the dead child's ID but is not part of this
      // flow, so the child is still reported as dead.
      if (job !== undefined && state === 'dead' && parentLinkOf(job.record.headers)?.token !== token)
        return { queue, id, state, lastError: reason };
      if (job !== undefined)
        return {
          queue,
          id,
          state: job.state,
          lastError: job.lastError,
          ...(await this.#progress(queue, id, firstPosition(queue, job.record), job.attempts, decode)),
        };
      const { events } = await this.#log.last(queue, id, [EVENT_TYPES.completed, EVENT_TYPES.cancelled], 1);
      // Look again before reporting the child as missing: both lookups above can miss a job that is being
      // resent.
      const isMissing = events.length === 0 && (await this.#ids.findUnfinished(queue, id)) === undefined;
      // The child has died, but its dead letter is not stored yet.
      if (isMissing && state === 'dead') return { queue, id, state, lastError: reason };
      return { queue, id, state: undefined, lastError: isMissing ? MISSING : undefined };
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      if (state === 'dead') return { queue, id, state, lastError: reason };
      const progress = isDenied(error) ? await this.#unlistedProgress(queue, id, decode) : undefined;
      return { queue, id, state: undefined, lastError: reason, ...progress };
    }
  }

  /**
   * Reads the progress of a child without listing jobs. A user who adds flows can read the events of the
   * child's queue, but can lack the permission to list its jobs.
   */
  async #unlistedProgress(queue: string, id: string, decode: JsonDecoder) {
    try {
      const job = await this.#ids.locate(queue, id);
      return job && (await this.#progress(queue, id, job, 0, decode));
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      return undefined;
    }
  }
}

const hasEnded = ({ state, optional }: ChildJob): boolean =>
  state === 'dead' ? optional : state !== 'pending';

const toPendingChild = ({ queue, id, optional }: JobEventOutput['children'][number]): ChildJob => ({
  queue,
  id,
  optional,
  state: 'pending',
  result: undefined,
  reason: undefined,
});

function addOutcomes(children: ChildJob[], { outcomes }: JobEventOutput, decode: ResultDecoder): void {
  for (const { index, type, reason, result } of outcomes) {
    const child = children[index]!;
    if (hasEnded(child)) continue;
    children[index] =
      type === 'JOB_EVENT_TYPE_COMPLETED'
        ? { ...child, state: 'completed', result: decode(result, index), reason: undefined }
        : { ...child, state: type === 'JOB_EVENT_TYPE_DEAD' ? 'dead' : 'cancelled', reason };
  }
}

/**
 * Estimates the encoded size of a parent's list of children. Throws RECORD_LIST_TOO_LARGE above the limit.
 */
function listBytes({ children = [] }: NewParent): number {
  const bytes = children.reduce(
    (sum, { queue = '', id = '' }) => sum + 8 + queue.length + Buffer.byteLength(id),
    512,
  );
  if (bytes <= MAX_LIST_BYTES) return bytes;
  const text = `the IDs and queue names of a job's children take ${bytes} bytes, above the limit of ${MAX_LIST_BYTES}; add a level of parents`;
  throw new TidemarkError('RECORD_LIST_TOO_LARGE', text);
}
