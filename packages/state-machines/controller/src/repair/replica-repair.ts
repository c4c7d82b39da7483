// Decides when the active controller moves replicas by itself: it replaces unusable replicas, raises
// the internal topics, and fills new brokers, in this order. It changes the move of an operator only if that
// waits for an unusable replica.
//
// Each move adds one replica, and ends when `mayDropCopies` allows it. So a replica is removed only after its
// successor has all records. A move whose copy is in sync is never cancelled.

import { brokerConfigWith, type BrokerConfig } from '@tidemark/config';
import type { BrokerId } from '@tidemark/core';
import type { SessionsView } from '../brokers/broker-sessions.ts';
import type { ControllerCommand } from '../controller-command.ts';
import type { RepairCause } from '../field-codecs.ts';
import { ImageSize } from '../image/image-size.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import { originalReplicas } from '../image/partition-image.ts';
import { listReassignments } from '../partitions/reassignment.ts';
import { TopicRules } from '../partitions/topic-rules.ts';
import { endAbandonedMoves } from './abandoned-moves.ts';
import {
  loopingBrokers,
  observeAbsences,
  observeStorageFaults,
  unusableReplicas,
  type Absences,
  type StorageFaults,
} from './absences.ts';
import { fillBrokers } from './broker-filling.ts';
import { addInternalReplicas, replaceReplicas, shortInternalPartitions } from './missing-replicas.ts';
import { nameOf, RepairRound, type FailedCopy, type StuckRepair } from './repair-round.ts';

const ROUND_INTERVAL_MS = 1000;
/** A round may visit all partitions, so one that has achieved nothing is repeated less often. */
const FUTILE_ROUND_INTERVAL_MS = 10_000;
/** Filling waits this long, so that it sees all brokers that join together, and all steps of an operator. */
const CALM_MS = 30_000;
/** A copy outlasts a restart of the broker that receives it, but not a longer absence. */
const RESTART_MS = 120_000;
/** The sizes of partitions are unknown here, so a copy that does not fit would otherwise repeat at once. */
const COPY_RETRY_MS = 3_600_000;

/** What the last round has found, for the health report. */
export interface RepairStatus {
  /** While the limit of moves is reached, the list can be incomplete. */
  readonly stuck: readonly StuckRepair[];
  /** The causes of the moves that were in progress after the round. */
  readonly causes: readonly RepairCause[];
}

/** This state is not replicated, so a new controller begins every wait again. All times are monotonic. */
export interface RepairState extends RepairStatus, Absences {
  readonly storageFaults: StorageFaults;
  /** When a broker was last starting or briefly away, or an operator was moving partitions. */
  readonly disturbedMs: number;
  /** Since when internal partitions have had too few replicas. */
  readonly shortSinceMs: number | undefined;
  readonly failedCopies: readonly FailedCopy[];
  readonly roundMs: number;
  /** The offset of the image in which the last round has searched for moves in vain. */
  readonly futileOffset: number | undefined;
  /** A cache, which is kept only while there is work, because it holds an image. */
  readonly imageSize: ImageSize | undefined;
}

interface RepairInputs {
  readonly image: MetadataImage;
  readonly sessions: SessionsView;
  readonly nowMs: number;
  /** The controller's own config. */
  readonly config: BrokerConfig;
}

interface DueRepairs {
  readonly commands: readonly ControllerCommand[];
  readonly state: RepairState;
}

const NO_STORAGE_FAULTS: StorageFaults = { fullSinceMs: new Map(), offline: new Map() };

const initialState = (nowMs: number): RepairState => ({
  stuck: [],
  causes: [],
  awaySinceMs: new Map(),
  returns: new Map(),
  storageFaults: NO_STORAGE_FAULTS,
  disturbedMs: nowMs,
  shortSinceMs: undefined,
  failedCopies: [],
  roundMs: nowMs,
  futileOffset: undefined,
  imageSize: undefined,
});

/**
 * Call this after each change of the metadata, and once per second. `isBusy` postpones new moves, because
 * other commands are about to change partitions.
 */
export function dueRepairs(
  inputs: RepairInputs,
  isBusy: boolean,
  before = initialState(inputs.nowMs),
): DueRepairs {
  const { image, sessions, nowMs } = inputs;
  const config = brokerConfigWith(inputs.config, image.brokerConfigs(''), new Map());
  const delayMs = config.get('auto.replica.repair.delay.ms');
  const ids = image.brokers().map(({ id }) => id);
  const { awaySinceMs, returns } = observeAbsences(image, sessions, nowMs, delayMs, before);
  // A broker that keeps crashing would keep the others from being filled for ever.
  const isDisturbed = ids.some(
    (id) =>
      !image.hasImpairment(id, 'crashes') &&
      (awaySinceMs.has(id) !== before.awaySinceMs.has(id) ||
        nowMs - (awaySinceMs.get(id) ?? -Infinity) < delayMs),
  );
  const state = { ...before, awaySinceMs, returns, disturbedMs: isDisturbed ? nowMs : before.disturbedMs };
  if (!config.get('auto.replica.repair.enable'))
    return { commands: [], state: { ...state, stuck: [], causes: [], storageFaults: NO_STORAGE_FAULTS } };

  const emptied = ids.filter(
    (id) => image.isDrained(id) && image.partitionCount > 0 && image.replicaCounts(id).replicas === 0,
  );
  const marks = setAwaiting(image, emptied, true);
  const futileMs = state.futileOffset === image.offset ? Math.min(FUTILE_ROUND_INTERVAL_MS, delayMs) : 0;
  const isDue = nowMs >= state.roundMs + Math.max(ROUND_INTERVAL_MS, futileMs);
  // The disk, memory and settings of a broker are unknown until it has reported them to this controller.
  const hasReported = (id: BrokerId): boolean =>
    sessions.appliedOffset(id) !== undefined &&
    typeof sessions.settings.responseOf(image.broker(id)!) !== 'string';
  const isInformed = ids.every((id) => !image.isActive(id) || hasReported(id));
  if (isBusy || marks.length > 0 || !isDue || !isInformed) return { commands: marks, state };
  return planRound(inputs, config, state);
}

/** `settings` is the controller's config with the dynamic settings applied. */
function planRound(inputs: RepairInputs, settings: BrokerConfig, state: RepairState): DueRepairs {
  const { image, sessions, nowMs, config } = inputs;
  const delayMs = settings.get('auto.replica.repair.delay.ms');
  const minFreeBytes = settings.get('auto.replica.repair.min.free.bytes');
  const hasLasted = (sinceMs: number, limitMs = delayMs): boolean =>
    nowMs - sinceMs >= Math.min(limitMs, delayMs);
  const awayFor = (limitMs: number) =>
    [...state.awaySinceMs].filter(([, sinceMs]) => hasLasted(sinceMs, limitMs)).map(([id]) => id);
  const imageSize = state.imageSize ?? new ImageSize();
  const failedCopies = state.failedCopies.filter(({ retryAtMs }) => retryAtMs > nowMs);
  const round = new RepairRound({ ...inputs, minFreeBytes, imageSize, failedCopies });
  failedCopies.push(...cancelHopelessMoves(round, awayFor(RESTART_MS), nowMs));

  const absent = awayFor(delayMs);
  const storageFaults = observeStorageFaults(image, sessions, nowMs, state.storageFaults);
  const looping = loopingBrokers(image, sessions, delayMs);
  const unusable = unusableReplicas(absent, looping, storageFaults, hasLasted);
  if (unusable.brokers.size > 0)
    replaceReplicas(round, unusable, new TopicRules(config, image, (id) => image.isActive(id)));
  endAbandonedMoves(round, unusable);
  // A broker that was full is not filled again, because its replicas would move back and forth.
  const replaced = [...round.moves].flatMap(([partition, move]) =>
    originalReplicas(partition).filter(
      (id) => [...absent, ...looping].includes(id) && move.replicas?.includes(id) === false,
    ),
  );

  const receivers = round.active.filter(
    (id) => image.broker(id)!.awaitsReplicas === true && round.brokerObstacle(id) === undefined,
  );
  const short = shortInternalPartitions(round);
  const isRaising = round.ongoing.some(({ partition }) => partition.repairCause === 'internal-topic');
  const shortSinceMs = short.length > 0 || isRaising ? (state.shortSinceMs ?? nowMs) : undefined;
  // Unless the cluster has grown, an operator has removed these replicas, and may not have finished.
  if (shortSinceMs !== undefined && (receivers.length > 0 || hasLasted(shortSinceMs)))
    addInternalReplicas(round, short);

  const isMovedByHand = listReassignments(image).some(
    ({ partition }) =>
      partition.repairCause === undefined && !partition.replicas.some((id) => absent.includes(id)),
  );
  const disturbedMs = isMovedByHand ? nowMs : state.disturbedMs;
  const isFilling = receivers.length > 0 && hasLasted(disturbedMs, CALM_MS);
  const filled = isFilling && fillBrokers(round, receivers) ? receivers : [];

  const moves = [...round.moves.values()];
  const causes = [
    ...new Set([
      ...round.ongoing.map(({ partition }) => partition.repairCause!),
      ...moves.map(({ cause }) => cause),
    ]),
  ];
  const hasSearched = isFilling || round.stuck.length > 0 || unusable.brokers.size > absent.length;
  return {
    commands: [
      ...(moves.length > 0 ? [{ type: 'repairReplicas', moves } as const] : []),
      ...setAwaiting(image, replaced, true),
      ...setAwaiting(image, filled, false),
    ],
    state: {
      ...state,
      stuck: round.stuck,
      causes,
      storageFaults,
      disturbedMs,
      shortSinceMs,
      failedCopies,
      roundMs: nowMs,
      futileOffset: hasSearched && causes.length === 0 ? image.offset : undefined,
      imageSize: hasSearched || causes.length > 0 ? imageSize : undefined,
    },
  };
}

/** Cancels the controller's own moves that cannot finish. A later round chooses another broker for them. */
function cancelHopelessMoves(
  round: RepairRound,
  gone: readonly BrokerId[],
  nowMs: number,
): readonly FailedCopy[] {
  const failed: FailedCopy[] = [];
  for (const place of round.ongoing) {
    const { addingReplicas, isr, repairCause } = place.partition;
    if (addingReplicas.some((id) => isr.includes(id))) continue;
    const brokerId = addingReplicas[0]!;
    const obstacle = round.storageObstacle(place, brokerId);
    if (obstacle !== undefined)
      failed.push({ partition: nameOf(place), brokerId, obstacle, retryAtMs: nowMs + COPY_RETRY_MS });
    const reason = gone.includes(brokerId)
      ? `broker ${brokerId} is away`
      : (obstacle ?? round.brokerObstacle(brokerId));
    if (reason !== undefined) round.move(place, undefined, repairCause!, reason);
  }
  return failed;
}

function setAwaiting(
  image: MetadataImage,
  ids: readonly BrokerId[],
  awaitsReplicas: boolean,
): readonly ControllerCommand[] {
  const brokers = [...new Set(ids)].filter(
    (id) => (image.broker(id)!.awaitsReplicas ?? false) !== awaitsReplicas,
  );
  return brokers.length === 0 ? [] : [{ type: 'setAwaitsReplicas', brokers, awaitsReplicas }];
}
