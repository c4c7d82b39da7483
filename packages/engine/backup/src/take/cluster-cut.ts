// Finds the high watermarks that all partitions had at one moment. No clock is involved: every broker stops committing, and reports where it stood
// when all others have stopped, too. Nothing above the cut was acknowledged or readable then, so the cut has the cause of each of its records.
// Contract: a broker commits nothing for about three round trips, and at most for `MAX_FREEZE_MS`.

import { listOf, struct, text, type CodecValue } from '@tidemark/codec';
import type { MetadataImage } from '@tidemark/controller';
import {
  failure,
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
import { partitionCutFields, producerFields } from '../backup-format.ts';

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

/** An empty ID only checks that the broker responds. */
const requestCodec = struct({ id: text });
type CutRequest = CodecValue<typeof requestCodec>;

interface Freeze {
  readonly id: string;
  readonly leaders: ReadonlyMap<Partition, LeadingReplica>;
  readonly timer: Timer;
}

const notReady = (why: string): Failure => failure('OFFSET_NOT_AVAILABLE', why);

export class ClusterCuts implements LeadershipListener {
  readonly #context: BackupContext;
  readonly #onCut: (partition: Partition) => void;
  readonly #led = new Map<Partition, LeadingReplica>();
  readonly #freezes: BrokerCalls<CutRequest, object>;
  readonly #cuts: BrokerCalls<CutRequest, BrokerCut>;
  #freeze: Freeze | undefined;

  /** `onCut` is called for each led partition while its high watermark is that of a cut. */
  constructor(context: BackupContext, onCut: (partition: Partition) => void) {
    this.#context = context;
    this.#onCut = onCut;
    const call = { timeoutMs: MAX_FREEZE_MS, request: requestCodec };
    this.#freezes = brokerCalls(context.calls, {
      ...call,
      kind: requestKinds.backupFreezes,
      response: () => struct<object>({}),
      handle: ({ id }) => Promise.resolve(this.#beginFreeze(id)),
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
  }

  ended(partition: Partition): void {
    this.#led.delete(partition);
  }

  /** Rejects with TidemarkError, for example while a partition has no leader. */
  async take(): Promise<ClusterCut> {
    const { clock, metadata, prng } = this.#context;
    const leaders = leadersOf(metadata.image);
    const callAll = <R>(calls: BrokerCalls<CutRequest, R>, id: string) =>
      Promise.all(leaders.map((leader) => calls.call(leader, { id }).then((result) => from(leader, result))));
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
      scheduleProducerIds: cuts.flatMap((each) => each.scheduleProducerIds),
    };
  }

  close(): void {
    this.#thaw();
  }

  #beginFreeze(id: string): object | Failure {
    const { clock, sleeper } = this.#context;
    if (sleeper.isClosed) return notReady('it is shutting down');
    if (id === '') return {};
    if (this.#freeze !== undefined) return notReady('another broker is taking a backup');
    const timer = clock.setTimer(MAX_FREEZE_MS, () => this.#thaw());
    this.#freeze = { id, leaders: new Map(this.#led), timer };
    for (const leading of this.#freeze.leaders.values()) leading.setFrozen(true);
    return {};
  }

  #endFreeze(id: string): BrokerCut | Failure {
    if (this.#freeze?.id !== id)
      return notReady(`the brokers and the controller have not all responded within ${MAX_FREEZE_MS} ms`);
    const cut = this.#describe(this.#freeze.leaders);
    this.#thaw();
    return cut;
  }

  #thaw(): void {
    const freeze = this.#freeze;
    this.#freeze = undefined;
    freeze?.timer.cancel();
    for (const leading of freeze?.leaders.values() ?? []) leading.setFrozen(false);
  }

  #describe(leaders: Freeze['leaders']): BrokerCut | Failure {
    const { scheduleCoordinator, scheduleForwarder, transactions } = this.#context;
    const partitions: PartitionCut[] = [];
    for (const [partition, leading] of leaders) {
      if (leading.isClosed) continue;
      const { topicId, index, log } = partition;
      const { leaderEpoch, highWatermark } = leading;
      const open = log.producers.openAt(highWatermark);
      if (!leading.isHighWatermarkKnown || open === undefined)
        return notReady(`${log.name} has records that its followers have not confirmed`);
      const unscheduledOffset = Math.min(
        highWatermark,
        scheduleForwarder.neededFrom(partition, log.localLogStartOffset),
      );
      const startOffset = log.logStartOffset;
      partitions.push({
        topicId,
        partition: index,
        leaderEpoch,
        startOffset,
        highWatermark,
        open,
        unscheduledOffset,
      });
      this.#onCut(partition);
    }
    const listed = transactions.list();
    const scheduleProducerIds = scheduleCoordinator.producerIds.filter((each) => each !== undefined);
    if (listed.failure !== undefined || scheduleProducerIds.length < scheduleCoordinator.producerIds.length)
      return notReady('its coordinators are still loading');
    const committingProducerIds = listed.transactions
      .filter(({ transaction }) => transaction.state === 'PrepareCommit')
      .map(({ transaction }) => transaction.producerId);
    return { partitions, committingProducerIds, scheduleProducerIds };
  }
}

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

/** Only the leader in `image` counts. A replaced one may still respond, while its successor commits. */
function partitionsOf(image: MetadataImage, cuts: readonly BrokerCut[]): readonly PartitionCut[] {
  const keyOf = (topicId: string, partition: number, leaderEpoch: number): string =>
    `${topicId} ${partition} ${leaderEpoch}`;
  const reported = new Map(
    cuts.flatMap(({ partitions }) =>
      partitions.map((each) => [keyOf(each.topicId, each.partition, each.leaderEpoch), each] as const),
    ),
  );
  return [...image.topics()].flatMap(({ id, name, partitions }) =>
    partitions.map(({ partition, leaderEpoch }) => {
      const cut = reported.get(keyOf(id, partition, leaderEpoch));
      if (cut !== undefined) return cut;
      throw new TidemarkError(
        'LEADER_NOT_AVAILABLE',
        `${partitionName(name, partition)} has a new leader, or is not open`,
      );
    }),
  );
}
