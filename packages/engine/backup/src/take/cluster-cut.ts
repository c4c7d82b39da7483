// Finds the high watermarks that all partitions had at one moment. No clock is involved: every broker stops committing, and reports where it stood
// when all others have stopped, too. Nothing above the cut was acknowledged or readable then, so the cut has the cause of each of its records.
// Contract: a broker commits nothing for about three round trips, and at most for `MAX_FREEZE_MS`.

import { listOf, struct, text, type CodecValue } from '@tidemark/codec';
import type { InternalBatch, MetadataImage } from '@tidemark/controller';
import {
  failure,
  FIRST_INTERNAL_PRODUCER_ID,
  isFailure,
  partitionName,
  TidemarkError,
  type BrokerId,
  type Failure,
  type Timer,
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
import type { BackupContext } from '../backup-context.ts';
import { partitionCutFields, producerFields, unsigned } from '../backup-format.ts';

const MAX_FREEZE_MS = 500;

const partitionCutCodec = struct(partitionCutFields);
export type PartitionCut = CodecValue<typeof partitionCutCodec>;
const brokerCutCodec = struct({ partitions: listOf(partitionCutCodec), ...producerFields });
type BrokerCut = CodecValue<typeof brokerCutCodec>;

export interface ClusterCut extends BrokerCut {
  /** The metadata of the same moment. The cut has each of its partitions. */
  readonly image: MetadataImage;
  readonly takenMs: number;
}

/** An empty ID only checks that the broker responds. `previousMs` is the start of the previous backup, or 0. */
const requestCodec = struct({ id: text, previousMs: unsigned });
type CutRequest = CodecValue<typeof requestCodec>;

interface FrozenLeader {
  readonly leading: LeadingReplica;
  /** From the start of the freeze. Later, a broker that has resumed could accept scheduled records that its cut lacks. */
  readonly unscheduledOffset: number;
}

interface Freeze {
  readonly id: string;
  readonly leaders: ReadonlyMap<Partition, FrozenLeader>;
  readonly timer: Timer;
}

/** Called for each led partition when its high watermark is frozen. `previousMs` is the start of the previous backup, or 0. */
type FreezeListener = (partition: Partition, previousMs: number) => void;

const notReady = (why: string): Failure => failure('OFFSET_NOT_AVAILABLE', why);

export class ClusterCuts implements LeadershipListener {
  readonly #context: BackupContext;
  readonly #onFreeze: FreezeListener;
  readonly #led = new Map<Partition, LeadingReplica>();
  readonly #freezes: BrokerCalls<CutRequest, object>;
  readonly #cuts: BrokerCalls<CutRequest, BrokerCut>;
  #freeze: Freeze | undefined;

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
      handle: ({ id }) => Promise.resolve(this.#endFreeze(id)),
    });
  }

  began(partition: Partition, leading: LeadingReplica): void {
    this.#led.set(partition, leading);
    // The new partition is not frozen, and could decide transactions.
    this.#thaw();
  }

  ended(partition: Partition): void {
    this.#led.delete(partition);
  }

  /** Rejects with TidemarkError, for example while a partition has no leader. */
  async take(): Promise<ClusterCut> {
    const { clock, metadata, prng } = this.#context;
    const leaders = leadersOf(metadata.image);
    const previousMs = metadata.image.backups().at(-1)?.startedMs ?? 0;
    const callAll = <R>(calls: BrokerCalls<CutRequest, R>, id: string) =>
      Promise.all(
        leaders.map((leader) =>
          calls.call(leader, { id, previousMs }).then((result) => from(leader, result)),
        ),
      );
    // A broker or quorum that does not respond must not stop the others.
    orThrow(await metadata.readBarrier(MAX_FREEZE_MS));
    (await callAll(this.#freezes, '')).forEach(orThrow);

    const id = randomName(prng);
    const frozen =
      (await callAll(this.#freezes, id)).find(isFailure) ?? (await metadata.readBarrier(MAX_FREEZE_MS));
    const [image, takenMs] = [metadata.image, Math.floor(clock.wallMs())];
    const responses = await callAll(this.#cuts, id);
    orThrow(frozen);
    const cuts = responses.map(orThrow);
    return {
      image,
      takenMs,
      partitions: partitionsOf(image, cuts),
      committingProducerIds: cuts.flatMap((each) => each.committingProducerIds),
    };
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
      leaders.set(partition, { leading, unscheduledOffset });
      this.#onFreeze(partition, previousMs);
    }
    return {};
  }

  #endFreeze(id: string): BrokerCut | Failure {
    if (this.#freeze?.id !== id)
      return notReady(
        `it leads a new partition, or the brokers and the controller have not all responded within ${MAX_FREEZE_MS} ms`,
      );
    const cut = this.#describe(this.#freeze.leaders);
    this.#thaw();
    return cut;
  }

  #thaw(): void {
    const freeze = this.#freeze;
    this.#freeze = undefined;
    freeze?.timer.cancel();
    for (const { leading } of freeze?.leaders.values() ?? []) leading.setFrozen(false);
  }

  #describe(leaders: Freeze['leaders']): BrokerCut | Failure {
    const partitions: PartitionCut[] = [];
    for (const [partition, { leading, unscheduledOffset }] of leaders) {
      if (leading.isClosed) continue;
      const { topicId, index, log } = partition;
      const { leaderEpoch, highWatermark } = leading;
      const open = log.producers.openAt(highWatermark);
      if (!leading.isHighWatermarkKnown || open === undefined)
        return notReady(`${log.name} has records that its followers have not confirmed`);
      const startOffset = log.logStartOffset;
      partitions.push({
        topicId,
        partition: index,
        leaderEpoch,
        startOffset,
        highWatermark,
        open,
        unscheduledOffset: Math.min(highWatermark, unscheduledOffset),
        internalBatches: lastInternalBatches(partition, highWatermark),
      });
    }
    const listed = this.#context.transactions.list();
    if (listed.failure !== undefined) return notReady('its transaction coordinator is still loading');
    const committingProducerIds = listed.transactions
      .filter(({ transaction }) => transaction.state === 'PrepareCommit')
      .map(({ transaction }) => transaction.producerId);
    return { partitions, committingProducerIds };
  }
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

function leadersOf(image: MetadataImage): readonly BrokerId[] {
  const leaders = new Set<BrokerId>();
  for (const { name, partitions } of image.topics()) {
    for (const { partition, leader } of partitions) {
      if (leader === -1)
        throw new TidemarkError('LEADER_NOT_AVAILABLE', `${partitionName(name, partition)} has no leader`);
      leaders.add(leader);
    }
  }
  return [...leaders];
}

/** Each partition must be reported by its leader in `image`, and by no other. A replaced coordinator would report transactions that have ended. */
function partitionsOf(image: MetadataImage, cuts: readonly BrokerCut[]): readonly PartitionCut[] {
  const reported = new Map<string, PartitionCut>();
  for (const cut of cuts.flatMap(({ partitions }) => partitions)) {
    const key = partitionName(cut.topicId, cut.partition);
    if (cut.leaderEpoch < (reported.get(key)?.leaderEpoch ?? Infinity)) reported.set(key, cut);
  }
  return [...image.topics()].flatMap(({ id, name, partitions }) =>
    partitions.map(({ partition, leaderEpoch }) => {
      const cut = reported.get(partitionName(id, partition));
      if (cut?.leaderEpoch === leaderEpoch) return cut;
      throw new TidemarkError(
        'LEADER_NOT_AVAILABLE',
        `${partitionName(name, partition)} has a new leader, or is not open`,
      );
    }),
  );
}
