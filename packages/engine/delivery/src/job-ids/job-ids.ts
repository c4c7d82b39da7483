// Deduplicates, finds and cancels jobs by ID, for the queue partitions that this broker leads. A queue is a
// topic and the share group with the same name.
//
// The producer chooses a job's partition, so an ID can be in any partition of the topic. To add jobs, a
// leader:
// 1. claims (reserves) their IDs in memory,
// 2. queries all partitions for jobs or claims with these IDs, and
// 3. appends the jobs if it still has its claims and no leader has changed.
//
// If two partitions claim the same ID, the lower partition wins. Claims are never persisted: they end with
// the append or with the leadership.
//
// Contract: nothing is loaded for a partition until its IDs are used.

import { BACKOFF, backoffMs, retry, Sleeper, withTimeout } from '@tidemark/async';
import { ANONYMOUS } from '@tidemark/config';
import {
  failure,
  isFailure,
  isInternalTopic,
  partitionName,
  type BrokerId,
  type Failure,
  type Offset,
  type PartitionIndex,
  type ProducerId,
  type TopicId,
  type TopicIdPartition,
} from '@tidemark/core';
import type { StateBatch } from '@tidemark/queue';
import { requestKinds } from '@tidemark/quorum';
import { JOB_ID_HEADER, validateNewJobId } from '@tidemark/record';
import {
  JOB_ID_CLAIM_LOST,
  type JobIdClaim,
  type JobIdClaimant,
  type JobIdClaimRequest,
  type JobIdClaims,
  brokerCalls,
  leaderOf,
  type BrokerCalls,
  type CallContext,
  type LeadershipListener,
  type Partition,
  type ReplicaManager,
  type JobTransaction,
} from '@tidemark/replica';
import { checkOwner, type ScheduleChangeRequester } from '@tidemark/schedule';
import type { JobLocation } from './derived-job-ids.ts';
import { duplicateJobs } from './duplicate-jobs.ts';
import { jobIdSizeBytes } from './job-id-memory.ts';
import {
  jobIdHoldersCodec,
  jobIdQueryCodec,
  topicVersion,
  type JobIdHolder,
  type JobIdQuery,
} from './job-id-queries.ts';
import { JobIdState, type JobIdStates } from './job-id-state.ts';
import type { IndexedJob } from './job-index.ts';
import { PartitionJobIds, type JobCancellation, type PartitionJobIdsOptions } from './partition-job-ids.ts';

export interface JobIdsOptions extends CallContext, PartitionJobIdsOptions {
  readonly replicas: Pick<ReplicaManager, 'findPartition'>;
  readonly states: JobIdStates;
}

interface Leadership {
  readonly sleeper: Sleeper;
  readonly state: JobIdState;
  /**
   * The IDs that produce requests in progress have reserved, with one set per request. An ID is removed from
   * a set when a lower partition claims it too.
   */
  readonly claims: Set<Set<string>>;
  jobs: PartitionJobIds | undefined;
}

const QUERY_TIMEOUT_MS = 2_000;
const TIMEOUT_MS = 5_000;
/**
 * Two transactions can deadlock by waiting for each other's job IDs. After this time, the transaction with
 * the higher producer ID is told to abort.
 */
const YIELD_MS = 200;

export class JobIds implements JobIdClaims, LeadershipListener {
  readonly #options: JobIdsOptions;
  readonly #calls: BrokerCalls<JobIdQuery, readonly JobIdHolder[]>;
  readonly #led = new Map<Partition, Leadership>();
  #isClosed = false;

  constructor(options: JobIdsOptions) {
    this.#options = options;
    this.#calls = brokerCalls(options, {
      kind: requestKinds.jobIds,
      timeoutMs: QUERY_TIMEOUT_MS,
      request: jobIdQueryCodec,
      response: () => jobIdHoldersCodec,
      handle: (query) => this.#within(QUERY_TIMEOUT_MS, this.#handle(query)),
    });
  }

  began(): void {
    // IDs are loaded when they are first needed.
  }

  ended(partition: Partition): void {
    const led = this.#led.get(partition);
    this.#led.delete(partition);
    led?.sleeper.close();
    led?.jobs?.close();
  }

  close(): void {
    this.#isClosed = true;
    for (const partition of this.#led.keys()) this.ended(partition);
  }

  /** Loads the IDs of a led partition in the background, unless they are loaded. */
  load(partition: Partition): void {
    this.#loadJobIds(partition).catch(this.#options.onFatal);
  }

  /**
   * Returns INVALID_RECORD if an ID is malformed, or if the topic is compacted or internal and so does not
   * support job IDs.
   */
  checkIds({ topic, settings }: Partition, ids: Iterable<string>): Failure | undefined {
    if (settings.requiresKeys || isInternalTopic(topic)) {
      const message = `${topic} is compacted, which would remove jobs and their IDs: use a topic with cleanup.policy=delete, or remove the header ${JOB_ID_HEADER}`;
      return failure('INVALID_RECORD', message);
    }
    for (const id of ids) {
      const fault = validateNewJobId(id);
      if (fault !== undefined) return failure('INVALID_RECORD', `a job ID (${JOB_ID_HEADER}) ${fault}`);
    }
    return undefined;
  }

  /**
   * Returns the offset ranges of cancelled jobs, which the queue's share group must never deliver. Fails
   * unless this broker leads the partition.
   */
  async cancelled(partition: Partition): Promise<readonly StateBatch[] | Failure> {
    const led = this.#leadership(partition);
    return isFailure(led) ? led : led.state.cancelled();
  }

  claimant(partition: Partition, request: JobIdClaimRequest): JobIdClaimant | Failure {
    const { clock } = this.#options;
    const startedMs = clock.monotonicMs();
    const led = this.#leadership(partition);
    if (isFailure(led)) return led;
    // `retry` does not fit here, because the caller finds a lost claim only after `acquire` has returned it.
    let failures = 0;
    let claimed: Set<string> | undefined;
    const release = (): void => {
      if (claimed !== undefined) led.claims.delete(claimed);
    };
    const acquire = async (): Promise<JobIdClaim | Failure> => {
      for (let error = claimed && JOB_ID_CLAIM_LOST; ;) {
        if (error !== undefined) {
          release();
          if (error.error === 'TRANSACTION_ABORTABLE') return error;
          if (clock.monotonicMs() >= request.deadlineMs) {
            const name = partitionName(partition.topic, partition.index);
            return failure(
              'REQUEST_TIMED_OUT',
              `the job IDs for ${name} could not be checked: ${error.message}`,
            );
          }
          await led.sleeper.sleep(backoffMs(BACKOFF.conflict, ++failures));
          if (led.sleeper.isClosed) return movedError(partition);
        }
        claimed = new Set(request.ids.values());
        led.claims.add(claimed);
        const claim = await this.#tryClaim(partition, led, claimed, request, startedMs);
        if (!isFailure(claim)) return claim;
        error = claim;
      }
    };
    return { acquire, release };
  }

  /**
   * The job that holds an ID, in any partition of the topic. Errors other than those of `checkIds` are
   * retriable.
   */
  async find(partition: Partition, id: string): Promise<JobIdHolder | undefined | Failure> {
    const led = this.#leadership(partition);
    if (isFailure(led)) return led;
    const attempt = async (): Promise<JobIdHolder | undefined | Failure> => {
      const version = this.#topicVersion(partition);
      const holders = await this.#query(partition, [id], -1, undefined);
      if (isFailure(holders)) return holders;
      if (holders.some(({ isUndecided }) => isUndecided)) return UNDECIDED;
      // Several partitions can report the ID, because a new leader may have restarted the deduplication
      // window of a finished job. Prefer an unfinished job, then the highest revision, then the newest job.
      const [holder] = holders.toSorted(
        (one, other) =>
          Number(one.isFinished) - Number(other.isFinished) ||
          other.revision - one.revision ||
          other.addedMs - one.addedMs,
      );
      if (holder !== undefined) return holder;
      // Before reporting that no job exists, confirm that the metadata was current. The job could be on a new
      // leader or partition that was not queried.
      const barrier = await this.#options.readBarrier();
      if (isFailure(barrier)) return barrier;
      return this.#topicVersion(partition) === version ? undefined : movedError(partition);
    };
    const found =
      this.checkIds(partition, [id]) ??
      retry(led.sleeper, { ...BACKOFF.conflict, timeoutMs: TIMEOUT_MS }, attempt);
    return found instanceof Promise ? found.then(retriable) : found;
  }

  /** Returns the jobs of a queue that hold these IDs. Any broker can call it. Errors are retriable. */
  async holders(topicId: TopicId, ids: readonly string[]): Promise<readonly JobIdHolder[] | Failure> {
    const holders = await this.#query({ topicId }, ids, -1, undefined);
    if (isFailure(holders)) return retriable<never>(holders);
    if (holders.some(({ isUndecided }) => isUndecided)) return UNDECIDED;
    return holders;
  }

  /**
   * Cancels the job that `find` has returned. Undefined if it does not hold the ID at this offset any more.
   * Errors: those of `find`, TOPIC_AUTHORIZATION_FAILED and POLICY_VIOLATION.
   */
  async cancel(
    partition: Partition,
    { id, offset }: { readonly id: string; readonly offset: Offset },
    requester: ScheduleChangeRequester,
  ): Promise<JobCancellation | undefined | Failure> {
    const invalid = this.checkIds(partition, [id]);
    if (invalid !== undefined) return invalid;
    const jobs = await this.#within(TIMEOUT_MS, this.#loadJobIds(partition));
    if (isFailure(jobs)) return retriable(jobs);
    if (jobs.isClosed) return movedError(partition);
    const job = jobs.index.get(id);
    if (job !== undefined && (job.transactionOf !== undefined || job.decidedAt >= partition.highWatermark))
      return UNDECIDED;
    if (job?.offset !== offset) {
      return this.#led.get(partition)!.state.isCancelled(offset) ? 'cancelled-earlier' : undefined;
    }
    const denied = checkOwner(requester, job.owner.name, `job ${JSON.stringify(id)}`);
    // The older jobs go first, because a repeated call finds them only through the job that holds the ID.
    const cancel = async () =>
      (await jobs.cancelSuperseded(id, job.owner.name)) ?? jobs.cancel(id, job, requester);
    return denied ?? retriable(await this.#within(TIMEOUT_MS, cancel()));
  }

  /**
   * Like `cancel`, for a job without an explicit ID that `DerivedJobIds` has found. Unless the job is
   * delayed, it has no recorded owner, so the requester needs the permission to delete on the topic.
   */
  async cancelAt(
    partition: Partition,
    id: string,
    { offset, isDelayed }: JobLocation,
    requester: ScheduleChangeRequester,
  ): Promise<JobCancellation | undefined | Failure> {
    if (!isDelayed && !requester.mayDelete) {
      const message = `job ${id} has no owner, because it was added without an ID: to cancel it, ${requester.caller.principal} needs the permission to delete on the topic`;
      return failure('TOPIC_AUTHORIZATION_FAILED', message);
    }
    const jobs = await this.#within(TIMEOUT_MS, this.#loadJobIds(partition));
    if (isFailure(jobs)) return retriable(jobs);
    if (jobs.isClosed) return movedError(partition);
    const isCancelled = this.#led.get(partition)!.state.isCancelled(offset);
    const job = { offset, sourceOffset: isDelayed ? -1 : undefined, isCancelled };
    return retriable(await this.#within(TIMEOUT_MS, jobs.cancel(id, job, requester)));
  }

  async #tryClaim(
    partition: Partition,
    led: Leadership,
    claimed: ReadonlySet<string>,
    request: JobIdClaimRequest,
    startedMs: number,
  ): Promise<JobIdClaim | Failure> {
    const { clock } = this.#options;
    const { ids, replacing, revisions, owner = ANONYMOUS, transaction } = request;
    const revised = new Set([...revisions.keys()].map((at) => ids.get(at)!));
    const version = this.#topicVersion(partition);
    const holders = await this.#query(partition, [...claimed], partition.index, transaction, [...revised]);
    if (isFailure(holders)) return holders;
    const taken = new Set(holders.filter(({ isUndecided }) => !isUndecided).map(({ id }) => id));
    const undecided = holders.filter(
      ({ id, isUndecided }) => isUndecided && (revised.has(id) || !taken.has(id)),
    );
    if (undecided.length > 0) {
      const isYounger = ({ transactionOf }: JobIdHolder): boolean =>
        transactionOf >= 0 && transactionOf < (transaction?.producerId ?? -1);
      return undecided.some(isYounger) && clock.monotonicMs() - startedMs >= YIELD_MS ? YIELDED : UNDECIDED;
    }
    const duplicates = duplicateJobs(request, holders);
    const added = [...ids].flatMap(([at, id]) => (duplicates.has(at) ? [] : [id]));
    /** Map from ID to the index of the request's last record that replaces the job with this ID. */
    const successors = new Map([...replacing].map((at) => [ids.get(at)!, at]));
    const { jobs } = led;
    /**
     * The local jobs that the query has reported. If `check` finds another job with one of the IDs, that job
     * was added since, and the claim is lost.
     */
    const known = new Map<string, IndexedJob>();
    for (const { id, partition: index, offset } of holders) {
      const job = index === partition.index ? jobs?.index.get(id) : undefined;
      if (job?.offset === offset) known.set(id, job);
    }
    const replaced = [...known].filter(([id]) => successors.has(id));
    const check = (): Failure | undefined => {
      if (jobs?.isLoaded !== true || jobs.isClosed || this.#topicVersion(partition) !== version)
        return JOB_ID_CLAIM_LOST;
      let addedBytes = 0;
      for (const id of added) {
        const job = jobs.index.get(id);
        if (!claimed.has(id) || (job?.isCancelled === false && job !== known.get(id)))
          return JOB_ID_CLAIM_LOST;
        addedBytes += jobIdSizeBytes(id);
      }
      return this.#checkMemory(partition, request, addedBytes);
    };
    const cancelReplaced = async (lastOffset: number): Promise<readonly number[]> => {
      // A producer may cancel only the replaced jobs that its own principal has added.
      const own = replaced.filter(([, job]) => job.owner.name === owner);
      const replacements = own.map(([id, job]) => jobs!.replace(id, job, lastOffset + 1));
      const outcomes = await this.#within(TIMEOUT_MS, Promise.all(replacements));
      return isFailure(outcomes)
        ? []
        : own.flatMap(([id], at) => (outcomes[at]! ? [successors.get(id)!] : []));
    };
    return {
      duplicates: [...duplicates],
      check,
      cancelReplaced: replaced.length === 0 ? undefined : cancelReplaced,
    };
  }

  #checkMemory(
    { topic, topicId, index }: Partition,
    request: JobIdClaimRequest,
    addedBytes: number,
  ): Failure | undefined {
    const { memory } = this.#options;
    const { owner = ANONYMOUS, transaction, isFromWorker } = request;
    const full =
      memory.check(topic, owner, addedBytes, isFromWorker) ??
      this.#checkRoom({ topicId, partition: index }, addedBytes, isFromWorker);
    if (full === undefined || transaction === undefined) return full;
    let heldBytes = 0;
    for (const [partition, { jobs }] of this.#led)
      if (partition.topic === topic) heldBytes += jobs?.index.openBytes(transaction.producerId) ?? 0;
    return memory.checkTransaction(heldBytes, addedBytes, isFromWorker) ?? full;
  }

  /**
   * The error is retriable, because IDs are freed over time. Workers get more room, because they free them.
   */
  #checkRoom(partition: TopicIdPartition, addedBytes: number, isFromWorker: boolean): Failure | undefined {
    if (addedBytes === 0) return undefined;
    const full = this.#options.stateMemory.check(partition, addedBytes, isFromWorker ? 'existing' : 'new');
    return full && failure('THROTTLING_QUOTA_EXCEEDED', full.message);
  }

  /** Sends one query to each leader of the topic. */
  async #query(
    { topicId }: Pick<Partition, 'topicId'>,
    ids: readonly string[],
    claimant: number,
    { producerId, producerEpoch }: JobTransaction = { producerId: -1, producerEpoch: -1 },
    revisedIds: readonly string[] = [],
  ): Promise<readonly JobIdHolder[] | Failure> {
    const topic = this.#options.image().topicById(topicId);
    const byLeader = new Map<BrokerId, number[]>();
    for (let index = 0; index < (topic?.partitions.length ?? 1); index++) {
      const leader = leaderOf(topic, index);
      if (isFailure(leader)) return leader;
      const partitions = byLeader.get(leader);
      if (partitions === undefined) byLeader.set(leader, [index]);
      else partitions.push(index);
    }
    const version = topicVersion(topic);
    const calls = [...byLeader].map(([leader, partitions]) =>
      this.#calls.call(leader, {
        topicId,
        version,
        partitions,
        claimant,
        producerId,
        producerEpoch,
        ids,
        revisedIds,
      }),
    );
    return allHolders(await Promise.all(calls));
  }

  async #handle(query: JobIdQuery): Promise<readonly JobIdHolder[] | Failure> {
    const { replicas, image } = this.#options;
    const { topicId, version, partitions } = query;
    // Refuse to answer with older metadata than the sender's. This broker might not know the sender as a
    // leader, and could then add the same IDs without querying it.
    if (topicVersion(image().topicById(topicId)) < version) {
      return failure(
        'UNKNOWN_LEADER_EPOCH',
        'another leader of the topic does not have the latest metadata yet',
      );
    }
    const lookups = partitions.map(async (index) => {
      const partition = replicas.findPartition({
        topic: undefined,
        topicId,
        partition: index as PartitionIndex,
      });
      return isFailure(partition) ? partition : this.#holdersIn(partition, query);
    });
    return allHolders(await Promise.all(lookups));
  }

  async #holdersIn(partition: Partition, query: JobIdQuery): Promise<readonly JobIdHolder[] | Failure> {
    const jobs = await this.#loadJobIds(partition);
    if (isFailure(jobs)) return jobs;
    const failed = await jobs.refresh(query.ids);
    if (failed !== undefined) return failed;
    const revised = new Set(query.revisedIds);
    const needsProgress = (query.claimant === -1 ? query.ids : query.revisedIds).some(
      (id) => jobs.index.get(id) !== undefined,
    );
    const progress = needsProgress ? await this.#options.sharePartitions.progress(partition) : undefined;
    if (isFailure(progress)) return progress;
    if (jobs.isClosed) return movedError(partition);
    const { index, highWatermark, log } = partition;
    const { claimant, producerId, producerEpoch } = query;
    const rivals = claimant === -1 || claimant === index ? [] : [...this.#led.get(partition)!.claims];
    const holders: JobIdHolder[] = [];
    for (const id of query.ids) {
      const job = jobs.index.get(id);
      if (job !== undefined && !job.isCancelled) {
        const { transactionOf = -1, offset, revision, addedMs } = job;
        // A job in the sender's own transaction does not count as undecided, because it commits or aborts
        // together with the new records.
        const isOwn =
          transactionOf >= 0 &&
          transactionOf === producerId &&
          log.producers.get(producerId as ProducerId)?.epoch === producerEpoch;
        const isDelayed = job.sourceOffset !== undefined;
        // Make the sender retry while a transaction is completing the job. A client can see the job's result,
        // and add the next revision, just before this leader learns of the commit.
        const isCompleting = revised.has(id) && progress?.isPinned(offset) === true;
        const isUndecided = !isOwn && (transactionOf >= 0 || job.decidedAt >= highWatermark || isCompleting);
        const unknown = isDelayed || isOwn ? undefined : progress?.checkKnown(offset);
        if (unknown !== undefined) return unknown;
        holders.push({
          id,
          revision,
          partition: index,
          isUndecided,
          transactionOf,
          offset,
          isDelayed,
          isFinished: !isDelayed && progress?.isFinished(offset) === true,
          addedMs: Math.max(0, addedMs),
        });
        // A new revision can be added even though a job has the ID, so it must also be checked against this
        // partition's pending claims.
        if (!revised.has(id)) continue;
      }
      if (claimant < index) for (const rival of rivals) rival.delete(id);
      else if (rivals.some((rival) => rival.has(id))) {
        holders.push({
          id,
          revision: 0,
          partition: index,
          isUndecided: true,
          transactionOf: -1,
          offset: -1,
          isDelayed: false,
          isFinished: false,
          addedMs: 0,
        });
      }
    }
    const isConclusive =
      claimant !== -1
        ? holders.every(({ isFinished }) => !isFinished)
        : holders.filter(({ isFinished }) => !isFinished).length === query.ids.length;
    return isConclusive
      ? holders
      : ((await this.#options.sharePartitions.stored(partition.topic, partition)) ?? holders);
  }

  async #loadJobIds(partition: Partition): Promise<PartitionJobIds | Failure> {
    const led = this.#leadership(partition);
    if (isFailure(led)) return led;
    if (led.jobs?.isClosed !== false) led.jobs = new PartitionJobIds(partition, led.state, this.#options);
    const { jobs } = led;
    return (await jobs.loaded) ?? jobs;
  }

  #leadership(partition: Partition): Leadership | Failure {
    const error = this.#isClosed ? movedError(partition) : partition.checkLeader(undefined);
    if (error !== undefined) return error;
    let led = this.#led.get(partition);
    if (led === undefined) {
      const sleeper = new Sleeper(this.#options.clock);
      const state = new JobIdState(partition, this.#options.states, sleeper);
      led = { sleeper, state, claims: new Set(), jobs: undefined };
      this.#led.set(partition, led);
    }
    return led;
  }

  #topicVersion({ topicId }: Partition): number {
    return topicVersion(this.#options.image().topicById(topicId));
  }

  #within<T>(timeoutMs: number, work: Promise<T>): Promise<T | Failure> {
    return withTimeout(
      this.#options.clock,
      timeoutMs,
      () => work,
      () => TOO_LATE,
    );
  }
}

const UNDECIDED = failure(
  'OFFSET_NOT_AVAILABLE',
  'a job with the same ID is not committed yet, or is in an open transaction',
);
const YIELDED = failure(
  'TRANSACTION_ABORTABLE',
  'another open transaction has a job with the same ID: abort this one, and repeat it',
);
const TOO_LATE = failure(
  'REQUEST_TIMED_OUT',
  'the job IDs are still being loaded, or a coordinator of __share_group_state or __schedules does not respond',
);

const movedError = ({ topic, index }: Partition): Failure =>
  failure('NOT_LEADER_OR_FOLLOWER', `the leader of ${partitionName(topic, index)} may have changed`);

/**
 * Converts internal errors to the retriable LEADER_NOT_AVAILABLE, because clients do not expect errors from
 * coordinators or other partitions. Policy and authorization errors pass through.
 */
function retriable<T>(result: T | Failure): T | Failure {
  if (!isFailure(result) || ['POLICY_VIOLATION', 'TOPIC_AUTHORIZATION_FAILED'].includes(result.error))
    return result;
  return failure('LEADER_NOT_AVAILABLE', result.message);
}

function allHolders(
  results: readonly (readonly JobIdHolder[] | Failure)[],
): readonly JobIdHolder[] | Failure {
  return (
    results.find((result) => isFailure(result)) ?? (results as readonly (readonly JobIdHolder[])[]).flat()
  );
}
