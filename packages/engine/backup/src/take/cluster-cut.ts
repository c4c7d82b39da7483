// Takes a cut: the high watermarks that all partitions had at one moment. The protocol needs no synchronized
// clocks:
// 1. Every leader freezes its high watermarks, so that it commits nothing.
// 2. When all leaders are frozen, the coordinating broker reads the metadata.
// 3. Every leader reports its high watermarks and resumes.
//
// At step 2, no record above the cut was acknowledged or readable. So if the cut contains a record, it also
// contains every record that led to it. A freeze lasts about three round trips, and at most `MAX_FREEZE_MS`.

import { byteString, flag, listOf, nullable, optional, struct, text, type CodecValue } from '@tidemark/codec';
import { openTransactionCodec, type InternalBatch, type MetadataImage } from '@tidemark/controller';
import {
  coordinatorPartitionFor,
  failure,
  FIRST_INTERNAL_PRODUCER_ID,
  invariant,
  isFailure,
  jobEventsTopicName,
  partitionName,
  TidemarkError,
  TRANSACTIONS_TOPIC,
  type BrokerId,
  type Failure,
  type Offset,
  type Timer,
  type TopicIdPartition,
} from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import {
  brokerCalls,
  type BrokerCalls,
  type LeadershipListener,
  type LeadingReplica,
  type Partition,
} from '@tidemark/replica';
import { orThrow, randomName } from '@tidemark/tiering';
import { encodeTransactionRecord, isDecided, isOpen, type ListedTransaction } from '@tidemark/transaction';
import type { BackupContext } from '../backup-context.ts';
import {
  outcomeCodec,
  partitionCutFields,
  partitionPart,
  unsigned,
  type PartitionCut,
  type TransactionOutcome,
} from '../backup-format.ts';

export type { PartitionCut };

const MAX_FREEZE_MS = 500;
/**
 * How many attempts in a row may fail because a leader did not report a partition, which happens briefly
 * during elections and topic creation. After that, the unreported partitions are treated as offline.
 */
const PATIENT_ATTEMPTS = 3;

const reportedPartitionCodec = struct({
  ...partitionCutFields,
  open: listOf(openTransactionCodec),
  /** True if the partition has contained scheduled records, which makes it depend on `__schedules`. */
  hasSchedules: flag,
  /**
   * True if the leader has not yet read the newest flows in this event log, so `awaitedLogs` may be
   * incomplete.
   */
  hasUnreadFlows: flag,
  /**
   * True if jobs were recently added to this partition in a transaction. Flows are added in transactions, so
   * these jobs may be children of a new flow.
   */
  mayHaveNewChildren: flag,
  /**
   * The producers that have ended a transaction in this partition. The list is filled only if the request
   * sets `mayLackPartitions`, because it is only needed when partitions are offline.
   */
  transactionalProducerIds: listOf(unsigned),
});
type ReportedPartition = CodecValue<typeof reportedPartitionCodec>;

const unfinishedTransactionCodec = struct({
  /** The partition of `__transaction_state` that stores the transaction. */
  partition: unsigned,
  producerId: unsigned,
  outcome: outcomeCodec,
  /** The transaction's record in `__transaction_state`. The field is set only for a prepared transaction. */
  prepared: optional(struct({ key: byteString, value: nullable(byteString) })),
});
type UnfinishedTransaction = CodecValue<typeof unfinishedTransactionCodec>;

const brokerCutCodec = struct({
  partitions: listOf(reportedPartitionCodec),
  transactions: listOf(unfinishedTransactionCodec),
});
type BrokerCut = CodecValue<typeof brokerCutCodec>;

export interface ClusterCut {
  /** The cluster's metadata, read while all high watermarks were frozen. */
  readonly image: MetadataImage;
  readonly takenMs: number;
  readonly partitions: readonly (Omit<ReportedPartition, 'open'> & PartitionCut)[];
  /** The partitions of the image that have no leader, or whose leader cannot report them. */
  readonly offline: readonly TopicIdPartition[];
  /** The unfinished transactions, except for transactions whose coordinator is offline. */
  readonly transactions: readonly UnfinishedTransaction[];
  readonly outcome: (producerId: number) => TransactionOutcome;
}

/**
 * Encodes a request to begin or end the freeze `id`. A request with an empty ID freezes nothing and only
 * checks that the broker responds. `previousMs` is the start time of the previous backup, or 0.
 */
const requestCodec = struct({ id: text, previousMs: unsigned, mayLackPartitions: flag });
type CutRequest = CodecValue<typeof requestCodec>;

interface FrozenLeader {
  readonly leading: LeadingReplica;
  readonly highWatermark: Offset;
  /**
   * The first offset whose scheduled record may not be in `__schedules` yet, captured when the freeze begins.
   * A later value could be too high: the leader of `__schedules` may resume first, and accept records that
   * are not part of the backup.
   */
  readonly unscheduledOffset: number;
}

interface Freeze {
  readonly id: string;
  readonly leaders: ReadonlyMap<Partition, FrozenLeader>;
  readonly timer: Timer;
}

/**
 * Called for each led partition when its high watermark is frozen. `previousMs` is the start of the previous
 * backup, or 0.
 */
type FreezeListener = (partition: Partition, previousMs: number) => void;

const notReady = (why: string): Failure => failure('OFFSET_NOT_AVAILABLE', why);

export class ClusterCuts implements LeadershipListener {
  readonly #context: BackupContext;
  readonly #onFreeze: FreezeListener;
  readonly #led = new Map<Partition, LeadingReplica>();
  readonly #freezes: BrokerCalls<CutRequest, object>;
  readonly #cuts: BrokerCalls<CutRequest, BrokerCut>;
  #freeze: Freeze | undefined;
  #incompleteAttempts = 0;

  constructor(context: BackupContext, onFreeze: FreezeListener) {
    this.#context = context;
    this.#onFreeze = onFreeze;
    const call = { timeoutMs: MAX_FREEZE_MS, request: requestCodec };
    this.#freezes = brokerCalls(context.calls, {
      ...call,
      kind: requestKinds.backupFreezes,
      response: () => struct<object>({}),
      handle: (request) => Promise.resolve(this.#beginFreeze(request)),
    });
    this.#cuts = brokerCalls(context.calls, {
      ...call,
      kind: requestKinds.backupCuts,
      timeoutMs: context.settings.requestTimeoutMs,
      response: () => brokerCutCodec,
      handle: (request) => Promise.resolve(this.#endFreeze(request)),
    });
  }

  began(partition: Partition, leading: LeadingReplica): void {
    this.#led.set(partition, leading);
    // Abort any running freeze, which fails that backup attempt. The newly led partition is not frozen, so it
    // could decide transactions in the middle of the snapshot.
    this.#thaw();
  }

  ended(partition: Partition): void {
    this.#led.delete(partition);
  }

  /**
   * Briefly freezes all leaders and returns their high watermarks. The partitions in `skipped` are treated as
   * offline. Rejects with TidemarkError, for example during an election.
   */
  async take(skipped: ReadonlySet<string>): Promise<ClusterCut> {
    const { clock, metadata, prng } = this.#context;
    const appointed = allLeaders(metadata.image);
    let leaders = [...appointed].filter((each): each is BrokerId => each !== -1);
    const isPatient = this.#incompleteAttempts < PATIENT_ATTEMPTS && skipped.size === 0;
    const mayLackPartitions = appointed.has(-1) || !isPatient;
    const previousMs = metadata.image.backups().at(-1)?.startedMs ?? 0;
    const callAll = <R>(calls: BrokerCalls<CutRequest, R>, id: string) =>
      Promise.all(
        leaders.map((leader) =>
          calls.call(leader, { id, previousMs, mayLackPartitions }).then((result) => from(leader, result)),
        ),
      );
    // Probe the controller and all leaders before freezing any. Otherwise, one unresponsive node would keep
    // the healthy brokers frozen until the timeout.
    orThrow(await metadata.readBarrier(MAX_FREEZE_MS));
    const probes = await callAll(this.#freezes, '');
    if (isPatient && probes.some(isFailure)) {
      this.#incompleteAttempts++;
      probes.forEach(orThrow);
    }
    leaders = leaders.filter((_, at) => !isFailure(probes[at]));

    const id = randomName(prng);
    const frozen =
      (await callAll(this.#freezes, id)).find(isFailure) ?? (await metadata.readBarrier(MAX_FREEZE_MS));
    const [image, takenMs] = [metadata.image, Math.floor(clock.wallMs())];
    const responses = await callAll(this.#cuts, id);
    orThrow(frozen);
    const cuts = responses.map(orThrow);
    const cut = { ...joinCuts(image, cuts, skipped), image, takenMs };
    for (const { topicId, partition } of cut.offline) {
      const { name, partitions } = image.topicById(topicId)!;
      if (mayLackPartitions && (!isPatient || partitions[partition]!.leader === -1)) continue;
      this.#incompleteAttempts++;
      const message = `${partitionName(name, partition)} has a new leader, is not open, or has records that its followers have not confirmed`;
      throw new TidemarkError('LEADER_NOT_AVAILABLE', message);
    }
    this.#incompleteAttempts = 0;
    return cut;
  }

  close(): void {
    this.#thaw();
  }

  #beginFreeze({ id, previousMs }: CutRequest): object | Failure {
    const { clock, scheduleForwarder, sleeper } = this.#context;
    if (sleeper.isClosed) return notReady('it is shutting down');
    if (id === '') return {};
    if (this.#freeze !== undefined) return notReady('another broker is taking a backup');
    const timer = clock.setTimer(MAX_FREEZE_MS, () => this.#thaw());
    const leaders = new Map<Partition, FrozenLeader>();
    this.#freeze = { id, leaders, timer };
    for (const [partition, leading] of this.#led) {
      leading.setFrozen(true);
      const unscheduledOffset = scheduleForwarder.neededFrom(partition, partition.log.localLogStartOffset);
      leaders.set(partition, { leading, highWatermark: leading.highWatermark, unscheduledOffset });
      this.#onFreeze(partition, previousMs);
    }
    return {};
  }

  #endFreeze({ id, mayLackPartitions }: CutRequest): BrokerCut | Failure {
    if (this.#freeze?.id !== id)
      return notReady(
        `it leads a new partition, or the brokers and the controller have not all responded within ${MAX_FREEZE_MS} ms`,
      );
    const cut = this.#describe(this.#freeze.leaders, mayLackPartitions);
    this.#thaw();
    return cut;
  }

  #thaw(): void {
    const freeze = this.#freeze;
    this.#freeze = undefined;
    freeze?.timer.cancel();
    for (const { leading } of freeze?.leaders.values() ?? []) leading.setFrozen(false);
  }

  /**
   * Describes the frozen partitions and the unfinished transactions of this broker. A partition is left out
   * if its state at the high watermark is not known yet.
   */
  #describe(leaders: Freeze['leaders'], mayLackPartitions: boolean): BrokerCut {
    const { awaitedLogs, metadata, transactions } = this.#context;
    const listed = transactions.list();
    const partitions: ReportedPartition[] = [];
    for (const [partition, { leading, highWatermark, unscheduledOffset }] of leaders) {
      if (leading.isClosed || !leading.isHighWatermarkKnown) continue;
      const { topic, topicId, index, log } = partition;
      const { leaderEpoch } = leading;
      invariant(leading.highWatermark === highWatermark, 'a frozen leader commits nothing', { topic, index });
      const open = log.producers.openAt(highWatermark);
      if (open === undefined || (topic === TRANSACTIONS_TOPIC && listed.failure !== undefined)) continue;
      const internalBatches = lastInternalBatches(partition, highWatermark);
      const scheduled = log.producers.scheduledFrom(0 as Offset) ?? log.restoredSchedulesFrom(0);
      const role = metadata.image.queueOwning(topic)?.role;
      const awaited = role === 'job-events' ? awaitedLogs(topicId) : { logIds: [], hasUnread: false };
      partitions.push({
        topicId,
        partition: index,
        leaderEpoch,
        startOffset: log.logStartOffset,
        highWatermark,
        open,
        unscheduledOffset: Math.min(highWatermark, unscheduledOffset),
        internalBatches,
        awaitedLogs: awaited?.logIds,
        hasUnreadFlows: awaited?.hasUnread === true,
        mayHaveNewChildren:
          role === 'jobs' &&
          (open.length > 0 || log.producers.all.some(({ coordinatorEpoch }) => coordinatorEpoch >= 0)),
        hasSchedules: internalBatches.length > 0 || scheduled !== undefined,
        transactionalProducerIds: (mayLackPartitions ? log.producers.all : [])
          .filter(({ coordinatorEpoch }) => coordinatorEpoch >= 0)
          .map(({ producerId }) => producerId),
      });
    }
    return { partitions, transactions: unfinishedTransactions(metadata.image, listed.transactions) };
  }
}

function unfinishedTransactions(
  image: MetadataImage,
  listed: readonly ListedTransaction[],
): readonly UnfinishedTransaction[] {
  const partitionCount = image.topicByName(TRANSACTIONS_TOPIC)?.partitions.length ?? 1;
  return listed.flatMap(({ transactionalId, transaction: value }): UnfinishedTransaction | [] => {
    if (!isOpen(value) && !isDecided(value)) return [];
    const id = {
      partition: coordinatorPartitionFor(transactionalId, partitionCount),
      producerId: value.producerId,
    };
    if (value.state === 'Prepared')
      return { ...id, outcome: 'prepared', prepared: encodeTransactionRecord({ transactionalId, value }) };
    return { ...id, outcome: value.state === 'PrepareCommit' ? 'committing' : 'undecided' };
  });
}

const lastInternalBatches = ({ log }: Partition, highWatermark: number): readonly InternalBatch[] =>
  log.producers.all.flatMap(({ producerId, batches }) => {
    if (producerId < FIRST_INTERNAL_PRODUCER_ID) return [];
    const last = batches.findLast(({ baseOffset }) => baseOffset < highWatermark);
    return last === undefined
      ? []
      : { producerId, producerEpoch: last.epoch, baseSequence: last.baseSequence };
  });

const from = <R>(broker: BrokerId, result: R | Failure): R | Failure =>
  isFailure(result) ? failure(result.error, `broker ${broker} is not ready: ${result.message}`) : result;

/** Returns the IDs of all partition leaders. The set includes -1 if any partition is leaderless. */
const allLeaders = (image: MetadataImage): ReadonlySet<BrokerId | -1> =>
  new Set([...image.topics()].flatMap(({ partitions }) => partitions.map(({ leader }) => leader)));

/**
 * Merges the brokers' reports. A partition counts as online only if the leader named in `image` reported it
 * and no deposed leader reported it too. Transactions are taken only from online coordinators, because a
 * deposed coordinator would report transactions that have since ended.
 */
function joinCuts(
  image: MetadataImage,
  cuts: readonly BrokerCut[],
  skipped: ReadonlySet<string>,
): Omit<ClusterCut, 'image' | 'takenMs'> {
  const reported = new Map<string, ReportedPartition>();
  for (const cut of cuts.flatMap(({ partitions }) => partitions)) {
    const part = partitionPart(cut);
    if (cut.leaderEpoch < (reported.get(part)?.leaderEpoch ?? Infinity)) reported.set(part, cut);
  }
  const [online, offline] = [new Set<ReportedPartition>(), [] as TopicIdPartition[]];
  for (const { id: topicId, partitions } of image.topics()) {
    for (const { partition, leaderEpoch } of partitions) {
      const cut = reported.get(partitionPart({ topicId, partition }));
      if (cut?.leaderEpoch === leaderEpoch && !skipped.has(partitionPart(cut))) online.add(cut);
      else offline.push({ topicId, partition });
    }
  }
  const coordinatorsId = image.topicByName(TRANSACTIONS_TOPIC)?.id;
  const transactions = cuts.flatMap((cut) => {
    const led = cut.partitions.filter((each) => each.topicId === coordinatorsId && online.has(each));
    return cut.transactions.filter(({ partition }) => led.some((each) => each.partition === partition));
  });
  const outcomes = new Map(transactions.map((each) => [each.producerId, each.outcome]));
  const outcome = (producerId: number): TransactionOutcome => outcomes.get(producerId) ?? 'undecided';
  const possibleLogs = [
    ...offline,
    ...[...online].filter(({ mayHaveNewChildren }) => mayHaveNewChildren),
  ].flatMap(({ topicId }) => image.topicByName(jobEventsTopicName(image.topicById(topicId)!.name))?.id ?? []);
  const partitions = [...online].map((cut) => ({
    ...cut,
    awaitedLogs: cut.hasUnreadFlows ? [...new Set([...cut.awaitedLogs!, ...possibleLogs])] : cut.awaitedLogs,
    open: cut.open.map((each) => ({ ...each, outcome: outcome(each.producerId) })),
  }));
  return { partitions, offline, transactions, outcome };
}
