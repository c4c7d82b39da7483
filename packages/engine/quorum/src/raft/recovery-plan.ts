// Plans and stores the recovery of a quorum that has lost its majority: one controller becomes the only
// voter, with the most complete copy of the metadata. Every node has a copy, so the best one may be that of a
// broker. All of this runs while the controller is stopped.

import { applyRecords, imageEntries, recoveredImage, type MetadataImage } from '@tidemark/controller';
import {
  failure,
  partitionName,
  TidemarkError,
  type BrokerId,
  type Failure,
  type KeyValueStore,
  type NodeId,
  type Offset,
  type Term,
} from '@tidemark/core';
import type { PartitionLog } from '@tidemark/log';
import {
  decodeVoters,
  isSameReplica,
  isUpToDate,
  majorityOf,
  type LogPosition,
  type ReplicaKey,
  type VoterSet,
} from '@tidemark/raft';
import { decodeMetadataBatches } from '../metadata-batch.ts';
import { MetadataStore, type StoredImageInfo } from './metadata-store.ts';
import { openReplica } from './open-replica.ts';
import {
  recoveryCoversLog,
  recoveriesUpTo,
  supersedesQuorum,
  type RecoveryHistory,
  type QuorumRecoveryState,
} from './recovery-history.ts';

/**
 * The metadata of one node. It includes entries that are not known to be committed, because the lost voters
 * may have committed them.
 */
export interface MetadataCopy extends QuorumRecoveryState {
  readonly replica: ReplicaKey;
  readonly image: MetadataImage;
  readonly voters: VoterSet;
  readonly end: LogPosition;
  /** The highest term that the node has seen. */
  readonly term: Term;
}

export interface RecoveryPlan {
  readonly ok: true;
  /** The copy that the cluster continues with. */
  readonly source: MetadataCopy;
  /** The voters in `source` whose metadata was not supplied. They may have committed later changes. */
  readonly lostVoters: readonly NodeId[];
  /** The registered brokers for which no metadata copy with their registered directory ID was supplied. */
  readonly unseenBrokers: readonly BrokerId[];
  /** Partitions whose in-sync and eligible replicas are all on `unseenBrokers`, as `topic-partition`. */
  readonly partitionsAtRisk: readonly string[];
  /**
   * The other nodes that cannot join the new quorum automatically, because another recovery has excluded them
   * or left them with metadata that this recovery lacks.
   */
  readonly excluded: readonly NodeId[];
  readonly image: MetadataImage;
  readonly state: StoredImageInfo;
  readonly recoveries: RecoveryHistory;
}

/** Wraps the store so that a write to a full disk fails the command, instead of waiting for space. */
const storeOf = (store: KeyValueStore): MetadataStore =>
  new MetadataStore(store, { persist: (write) => write() });

/**
 * Reads the metadata of a stopped node, including uncommitted entries. Like a normal start, this may repair
 * `store` and `log`. Rejects with TidemarkError if they cannot be read.
 */
export async function readMetadataCopy(
  replica: ReplicaKey,
  store: KeyValueStore,
  log: PartitionLog,
): Promise<MetadataCopy> {
  const recovery = await storeOf(store).loadRecoveryState();
  const opened = await openReplica(storeOf(store), log);
  let { image, voters, base: end } = opened;
  for (const { kind, payload, baseOffset, endOffset, term } of opened.log.entries) {
    if (kind === 'data') {
      image = applyRecords(image, orThrow(decodeMetadataBatches(payload, baseOffset)).records, baseOffset);
    } else if (kind === 'voters') ({ voters } = orThrow(decodeVoters(payload)));
    end = { endOffset, term };
  }
  const term = Math.max(opened.hardState?.term ?? 0, end.term) as Term;
  return { ...recovery, replica, image, voters, end, term };
}

/**
 * `own` is the copy of the controller that becomes the only voter. `id` is a random UUID, and `wallMs` the
 * current time. Fails with INVALID_REQUEST if a recovery is not needed or not possible with these copies.
 */
export function planRecovery(
  own: MetadataCopy,
  others: readonly MetadataCopy[],
  id: string,
  wallMs: number,
): RecoveryPlan | Failure {
  const copies = [own, ...others];
  const source = copies.reduce((best, copy) => (isBetter(copy, best) ? copy : best));
  const { image, voters } = source;
  if (image.clusterId === '') {
    return failure(
      'INVALID_REQUEST',
      'None of the copies contains metadata. Name the directory of a surviving node.',
    );
  }
  const hasCopy = (key: ReplicaKey): boolean => copies.some(({ replica }) => isSameReplica(replica, key));
  const lostVoters = voters.filter((voter) => !hasCopy(voter)).map(({ nodeId }) => nodeId);
  const isReplaced = copies.some(
    ({ membership, recoveries }) =>
      membership !== 'member' || supersedesQuorum(recoveries, historyOf(source)),
  );
  if (!isReplaced && voters.length - lostVoters.length >= majorityOf(voters.length)) {
    return failure(
      'INVALID_REQUEST',
      `The disks of ${voters.length - lostVoters.length} of the ${voters.length} voters are here, which is a majority. Start these nodes instead: they elect a leader, and nothing is lost.`,
    );
  }
  const term = (Math.max(...copies.map((copy) => copy.term)) + 1) as Term;
  const atMs = Math.max(
    Math.floor(wallMs),
    ...copies.map(({ recoveries }) => (recoveries.at(-1)?.atMs ?? 0) + 1),
  );
  const recoveries = [...historyOf(source), { id, atMs, source: source.end, term }];
  const isCovered = (copy: MetadataCopy): boolean => recoveryCoversLog(recoveries, copy.recoveries, copy.end);
  if (!isCovered(own)) {
    return failure(
      'INVALID_REQUEST',
      `This node has metadata that an earlier recovery discarded. Recover on node ${source.replica.nodeId}, or without its copy.`,
    );
  }
  const isSeen = (broker: BrokerId): boolean =>
    hasCopy({ nodeId: broker as number as NodeId, directoryId: image.broker(broker)!.directoryId });
  const brokers = image.brokers().map((broker) => broker.id);
  const survivors = new Set(brokers.filter(isSeen));
  const recovered = recoveredImage(image, survivors, atMs);
  // An outdated or empty address is good enough here, because the voter reports its current address when it
  // starts.
  const endpoint = voters.find(({ nodeId }) => nodeId === own.replica.nodeId)?.endpoint ?? {
    host: '',
    port: 0,
  };
  return {
    ok: true,
    source,
    lostVoters,
    unseenBrokers: brokers.filter((broker) => !survivors.has(broker)),
    partitionsAtRisk: partitionsWithout(recovered, survivors),
    excluded: others
      .filter((copy) => copy.membership === 'excluded' || !isCovered(copy))
      .map(({ replica }) => replica.nodeId),
    image: recovered,
    state: {
      position: { endOffset: (recovered.offset + 1) as Offset, term },
      voters: [{ ...own.replica, endpoint }],
    },
    recoveries,
  };
}

/**
 * Writes the recovered metadata atomically and durably. `store` must belong to the controller that becomes
 * the only voter.
 */
export function storeRecovery(
  store: KeyValueStore,
  { image, state, recoveries }: RecoveryPlan,
): Promise<void> {
  return storeOf(store).saveRecovered(imageEntries(image), state, { recoveries, membership: 'member' });
}

/** Whether a recovery has excluded the node with this store. */
export async function isExcludedByRecovery(store: KeyValueStore): Promise<boolean> {
  return (await storeOf(store).loadRecoveryState()).membership === 'excluded';
}

/** Lets an excluded node discard its metadata at its next start and join the recovered quorum. Durable. */
export async function storeRejoin(store: KeyValueStore): Promise<void> {
  const { recoveries } = await storeOf(store).loadRecoveryState();
  await storeOf(store).saveRecoveryState({ recoveries, membership: 'rejoining' });
}

const historyOf = ({ recoveries, end }: MetadataCopy): RecoveryHistory => recoveriesUpTo(recoveries, end);

/**
 * Whether copy `a` is a better source for the recovery than `b`. A copy from a more recently recovered quorum
 * wins. Within one quorum, the more up-to-date log wins, because it contains everything that is committed in
 * the other log (Raft, 5.4.1).
 */
function isBetter(a: MetadataCopy, b: MetadataCopy): boolean {
  if (supersedesQuorum(historyOf(b), historyOf(a))) return false;
  return supersedesQuorum(historyOf(a), historyOf(b)) || !isUpToDate(b.end, a.end);
}

function partitionsWithout(image: MetadataImage, survivors: ReadonlySet<BrokerId>): readonly string[] {
  return [...image.topics()]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap(({ name, partitions }) =>
      partitions
        .filter(({ elr }) => !elr.some((id) => survivors.has(id)))
        .map(({ partition }) => partitionName(name, partition)),
    );
}

function orThrow<R extends { readonly ok: true }>(result: R | Failure): R {
  if (!result.ok) throw TidemarkError.from(result);
  return result;
}
