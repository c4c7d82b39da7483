// One ForwardFetch request to the leader of a partition, whose result looks like that of a local read.

import { ownerOf, type BrokerContext, type Caller } from '@tidemark/api';
import { sleep } from '@tidemark/async';
import { errorTable, failure, isSparseView, TidemarkError, type Failure } from '@tidemark/core';
import { failureFromDetail, logService } from '@tidemark/grpc';
import type { ForwardFetchResponseOutput } from '@tidemark/messages';
import type { PositionLimits, PositionOutcome, ReaderPosition } from '@tidemark/replica';
import { LEADER_FETCH_BYTES } from '../client-memory.ts';
import type { GatewayContext } from '../context.ts';
import { RoutedCalls } from '../routed-calls.ts';

type ReadFields =
  | 'aborted'
  | 'download'
  | 'failure'
  | 'isPostponed'
  | 'lastStableOffset'
  | 'leaderEpoch'
  | 'movedTo'
  | 'parts'
  | 'scan'
  | 'sizeBytes';

export interface Fetched extends Pick<PositionOutcome, ReadFields> {
  readonly nextOffset: number;
  /** Set if the batches have crossed the network, to the group that has selected them. */
  readonly remote?: { readonly groupId: string };
  /** A request has waited, and nothing was added to the log. */
  readonly isAtEnd?: boolean;
  /**
   * The `failure` says only that the request has not reached a leader that is ready, or could not wait there.
   */
  readonly isLeaderMissing?: boolean;
}

export interface Leadership {
  readonly topicId: string;
  readonly partition: number;
  /** It is -1 if the partition has no leader. */
  readonly leader: number;
  readonly leaderEpoch: number;
}

/** The leader does not report the end of a download, so the reader asks again after this time. */
const DOWNLOAD_POLL_MS = 50;
/**
 * On a slow link, a response queues behind those for all other readers, and a timeout would only make the
 * leader send it again. A fetch fails much earlier if its connection is silent, or its leader is replaced.
 */
const RESPONSE_TIMEOUT_MS = 300_000;
const NOTHING = {
  aborted: [],
  parts: [],
  sizeBytes: 0,
  nextOffset: -1,
  lastStableOffset: -1,
  leaderEpoch: -1,
};
const CANCELLED = new TidemarkError('NOT_LEADER_OR_FOLLOWER', 'the fetch is no longer needed at this leader');

export class LeaderFetch {
  readonly request: Leadership &
    Omit<PositionLimits, 'lease'> &
    ReaderPosition & { readonly maxWaitMs: number };
  /** Rejects only after a bug. */
  readonly result: Promise<Fetched>;
  readonly #context: BrokerContext & GatewayContext;
  readonly #cancellation = new AbortController();

  constructor(
    context: BrokerContext & GatewayContext,
    caller: Caller,
    request: LeaderFetch['request'],
    onUnreachable: (error: TidemarkError) => void,
  ) {
    this.request = request;
    this.#context = context;
    this.result = this.#send(caller, new RoutedCalls(context, caller, onUnreachable));
  }

  /** Makes the result a retriable failure, unless it has arrived. */
  cancel(): void {
    this.#cancellation.abort(CANCELLED);
  }

  async #send(caller: Caller, calls: RoutedCalls): Promise<Fetched> {
    const { leader, leaderEpoch, offset, ...fields } = this.request;
    if (leader < 0)
      return failed(failure('LEADER_NOT_AVAILABLE', `partition ${fields.partition} has no leader`));
    const memory = this.#context.memory.open(ownerOf(caller), { end: () => this.cancel() });
    try {
      memory.demandOrThrow(LEADER_FETCH_BYTES, 0);
      const request = { ...fields, fetchOffset: offset, currentLeaderEpoch: leaderEpoch };
      const deadlineMs = this.#context.clock.monotonicMs() + fields.maxWaitMs + RESPONSE_TIMEOUT_MS;
      const limits = { deadlineMs, signal: this.#cancellation.signal };
      return this.#toFetched(await calls.callBroker(leader, logService.ForwardFetch, request, limits));
    } catch (thrown) {
      if (thrown instanceof TidemarkError) return failed(failure(thrown.error, thrown.detail));
      throw thrown;
    } finally {
      memory.close();
    }
  }

  #toFetched(response: ForwardFetchResponseOutput): Fetched {
    const error = failureFromDetail(response.error);
    if (error !== undefined) return failed(error);
    const { offset, leaderEpoch, groupId } = this.request;
    const { batches, lastStableOffset, nextOffset, movedOffset, removedBytes, filterMs } = response;
    if (movedOffset !== undefined)
      return { ...NOTHING, movedTo: { offset: movedOffset, leaderEpoch: response.movedLeaderEpoch } };
    // A stream is charged only for its batches, so they must not keep the responses of other calls in memory.
    const parts = batches.length === 0 ? [] : [isSparseView(batches) ? Buffer.from(batches) : batches];
    return {
      parts,
      sizeBytes: batches.length,
      aborted: response.abortedTransactions as unknown as Fetched['aborted'],
      nextOffset,
      lastStableOffset,
      leaderEpoch,
      remote: { groupId },
      isAtEnd: offset >= lastStableOffset,
      ...(groupId !== '' && { scan: { workedMs: filterMs, removedBytes } }),
      ...(response.isDownloading && { download: sleep(this.#context.clock, DOWNLOAD_POLL_MS) }),
      ...(response.isPostponed && { isPostponed: true }),
    };
  }
}

/** A storage error concerns the records, so the readers must hear of it. */
function failed(error: Failure): Fetched {
  const isLeaderMissing =
    errorTable[error.error].retriable &&
    error.error !== 'KAFKA_STORAGE_ERROR' &&
    error.error !== 'CORRUPT_MESSAGE';
  return { ...NOTHING, failure: error, isLeaderMissing };
}
