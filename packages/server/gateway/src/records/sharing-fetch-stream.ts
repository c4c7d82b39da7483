// Replaces the FetchStream between one reader and one leader. If another reader on this broker is already
// fetching the same position, this stream reuses that reader's batches instead of asking the leader.
//
// The reader sees the responses that the leader would send, so it handles elections, truncation and retention
// as usual. It receives at most its flow-control credit from the leader, and as much again from other
// readers.

import type { CallStream, Connection } from '@tidemark/client/internal';
import { partitionName } from '@tidemark/core';
import { logService } from '@tidemark/grpc';
import type {
  FetchPartition,
  FetchPartitionResultOutput,
  FetchStreamRequest,
  FetchStreamResponseOutput,
} from '@tidemark/messages';
import type { FetchMember, SharedFetches } from './shared-fetches.ts';
import type { SharingPolicy } from './sharing-policy.ts';

type Stream = CallStream<FetchStreamRequest, FetchStreamResponseOutput>;
type StreamEvent = 'data' | 'end' | 'error';

const nameFor = ({ topic, partition }: Pick<FetchPartition, 'topic' | 'partition'>): string =>
  partitionName(topic!, partition!);

export class SharingFetchStream implements Stream {
  readonly #fetches: SharedFetches;
  readonly #policy: SharingPolicy;
  readonly #connection: Connection;
  readonly #listeners: { readonly event: StreamEvent; readonly listener: (value: never) => void }[] = [];
  readonly #stopWatching: () => void;
  /** Map from partition name to this reader's entry in `SharedFetches`. */
  readonly #members = new Map<string, FetchMember>();
  /**
   * Map from partition name to fetch request, for the partitions that this reader fetches from the leader
   * itself. The requests carry position IDs that this class assigns, not the reader's IDs.
   */
  readonly #fetching = new Map<string, FetchPartition>();
  /**
   * The partitions, by name, for which fetching has started or stopped since the last request to the leader.
   */
  readonly #changed = new Map<string, FetchPartition>();
  /** The fetch limits, isolation level and group ID, as given in the reader's first request. */
  #settings: FetchStreamRequest | undefined;
  /**
   * The real stream to the leader, which is open only while this reader fetches at least one partition
   * itself.
   */
  #leader: Stream | undefined;
  #creditBytes = 0;
  #leaderCreditBytes = 0;
  #positionId = 0;
  #isScheduled = false;

  constructor(fetches: SharedFetches, policy: SharingPolicy, connection: Connection) {
    this.#fetches = fetches;
    this.#policy = policy;
    this.#connection = connection;
    this.#stopWatching = policy.onChange(() => this.#review());
  }

  on(event: StreamEvent, listener: (value: never) => void): void {
    this.#listeners.push({ event, listener });
  }

  write({ add = [], remove = [], creditBytes = 0, ...settings }: FetchStreamRequest): void {
    this.#settings ??= settings;
    this.#creditBytes += creditBytes;
    for (const name of [...remove, ...add].map(nameFor)) this.#remove(name);
    for (const request of add) this.#add(request);
    this.#schedule();
  }

  end(): void {
    this.cancel();
  }

  cancel(): void {
    this.#stopWatching();
    for (const name of this.#members.keys()) this.#remove(name);
    this.#closeLeader();
  }

  #add(request: FetchPartition): void {
    const { topic = '', topicId, partition = 0, positionId = 0, currentLeaderEpoch } = request;
    const { groupId, isolationLevel } = this.#settings!;
    const name = nameFor(request);
    // While a partition has no leader, a request carries `lastFetchedEpoch` so that a replica validates the
    // reader's position. That check is specific to one reader, so the fetch cannot be shared.
    const isValidated = request.lastFetchedEpoch === undefined;
    const member: FetchMember = {
      source: [this.#connection.address, topicId, partition, currentLeaderEpoch, isolationLevel].join(),
      canShare: () => isValidated && this.#creditBytes > 0 && this.#policy.allows(topic, groupId),
      startFetching: (fetchOffset) => {
        this.#positionId = (this.#positionId + 1) & 0x7fffffff;
        this.#fetching.set(name, { ...request, fetchOffset, positionId: this.#positionId });
        this.#onChanged(name, request);
      },
      stopFetching: () => {
        if (this.#fetching.delete(name)) this.#onChanged(name, request);
      },
      receive: (result, sharedRecords) => {
        this.#creditBytes -= result.batches.length;
        if (this.#creditBytes <= 0) this.#schedule();
        if (sharedRecords > 0) this.#policy.count(topic, partition, result.batches.length, sharedRecords);
        this.#emit('data', { results: [{ ...result, positionId }] });
      },
    };
    this.#members.set(name, member);
    this.#fetches.add(member, request.fetchOffset!);
  }

  #remove(name: string): void {
    const member = this.#members.get(name);
    this.#members.delete(name);
    if (member !== undefined) this.#fetches.remove(member);
  }

  #review(): void {
    for (const member of this.#members.values()) this.#fetches.review(member);
  }

  #onChanged(name: string, request: FetchPartition): void {
    this.#changed.set(name, request);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      if (this.#creditBytes <= 0) this.#review();
      this.#isScheduled = false;
      if (this.#fetching.size === 0) this.#closeLeader();
      else this.#instructLeader();
      this.#changed.clear();
    });
  }

  #instructLeader(): void {
    const creditBytes = Math.max(0, this.#creditBytes - this.#leaderCreditBytes);
    if (creditBytes === 0 && this.#changed.size === 0) return;
    const add = [...this.#changed.keys()].flatMap((name) => this.#fetching.get(name) ?? []);
    const remove = [...this.#changed].flatMap(([name, request]) => (this.#fetching.has(name) ? [] : request));
    const settings =
      this.#leader === undefined ? this.#settings : { isolationLevel: this.#settings!.isolationLevel! };
    this.#leaderCreditBytes += creditBytes;
    (this.#leader ??= this.#openLeader()).write({ ...settings, add, remove, creditBytes });
  }

  #openLeader(): Stream {
    const leader = this.#connection.stream(logService.FetchStream);
    const onBroken = (event: StreamEvent, error?: unknown): void => {
      if (leader !== this.#leader) return;
      for (const member of this.#members.values()) this.#fetches.onFailure(member);
      this.#emit(event, error);
    };
    leader.on('data', ({ results }) => {
      for (const result of results) if (leader === this.#leader) this.#onResult(result);
    });
    leader.on('error', (error) => onBroken('error', error));
    leader.on('end', () => onBroken('end'));
    return leader;
  }

  #closeLeader(): void {
    const leader = this.#leader;
    this.#leader = undefined;
    this.#leaderCreditBytes = 0;
    leader?.cancel();
  }

  #onResult(result: FetchPartitionResultOutput): void {
    const name = nameFor(result);
    this.#leaderCreditBytes -= result.batches.length;
    if (this.#fetching.get(name)?.positionId === result.positionId)
      this.#fetches.onResult(this.#members.get(name)!, result);
    // The result is for a position that the reader has since left. Drop it, and schedule a request that gives
    // the leader back the flow-control credit that the result used.
    else this.#schedule();
  }

  #emit(event: StreamEvent, value: unknown): void {
    for (const each of this.#listeners) if (each.event === event) each.listener(value as never);
  }
}
