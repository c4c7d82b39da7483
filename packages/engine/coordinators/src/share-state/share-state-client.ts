// Reads and writes the states of share partitions at their coordinators, on any broker.
//
// Contract: transient errors are retried. `initialize`, `delete` and `summary` give up after
// `RETRY_TIMEOUT_MS`. The leader of a partition retries until its leadership ends.

import { BACKOFF, retry, Sleeper, type RetryPolicy } from '@tidemark/async';
import {
  byteString,
  listOf,
  MalformedRecord,
  struct,
  trailingOptional,
  type FieldCodec,
} from '@tidemark/codec';
import type { TopicImage } from '@tidemark/controller';
import { failure, isFailure, SHARE_STATE_TOPIC, type Failure } from '@tidemark/core';
import {
  decodePage,
  decodeShareStateRecord,
  encodeShareStateRecord,
  splitStateChange,
  shareStateKey,
  type PagedState,
  type SharePartitionId,
  type ShareSnapshot,
  type ShareStateChange,
} from '@tidemark/queue';
import { requestKinds } from '@tidemark/quorum';
import {
  batchedCalls,
  brokerCalls,
  RETRIABLE_AT_COORDINATOR,
  type BrokerCalls,
  type CallContext,
} from '@tidemark/replica';
import type { ShareStateCoordinator } from './share-state-coordinator.ts';

export interface ShareStateClientOptions extends CallContext {
  /** Creates `__share_group_state` if necessary. */
  readonly ensureTopic: (timeoutMs: number) => Promise<TopicImage | Failure>;
  /** The coordinator on this broker. */
  readonly coordinator: Pick<ShareStateCoordinator, 'send' | 'describe'>;
}

/** The offsets of a share group in one partition. */
export interface ShareStateSummary {
  readonly ok: true;
  readonly stateEpoch: number;
  readonly leaderEpoch: number;
  readonly startOffset: number;
  /** Number of finished records after the start offset. */
  readonly completeCount: number;
}

const TIMEOUT_MS = 5_000;
const RETRY_TIMEOUT_MS = 15_000;
const RETRY: RetryPolicy = {
  ...BACKOFF.failover,
  isRetriable: ({ error }) => RETRIABLE_AT_COORDINATOR.has(error),
};

const WRITES = ['initialize', 'write', 'delete'] as const;
type Write = (typeof WRITES)[number];
const READS = ['read', 'summary'] as const;
type Read = (typeof READS)[number];

/** Every request carries a whole snapshot. These values fill the fields that a request does not use. */
const EMPTY: ShareSnapshot = {
  snapshotEpoch: 0,
  stateEpoch: 0,
  leaderEpoch: 0,
  startOffset: 0,
  completeCount: 0,
  createTimestampMs: 0,
  writeTimestampMs: 0,
  batches: [],
};

interface StateMessage<Type> {
  readonly type: Type;
  readonly id: SharePartitionId;
  /** Only the response to `read` has pages. */
  readonly state: PagedState & ShareSnapshot;
}

/**
 * Returns a codec for messages with one of the given types. The state is encoded like a snapshot record in
 * `__share_group_state`.
 */
function messageCodec<Type>(types: readonly Type[]): FieldCodec<StateMessage<Type>> {
  const record = struct({ key: byteString, value: byteString });
  return {
    write: (writer, { type, id, state }) => {
      writer.byte(types.indexOf(type));
      const { key, value } = encodeShareStateRecord({ id, type: 'snapshot', value: state });
      record.write(writer, { key, value: value! });
    },
    read: (reader) => {
      const type = types[reader.byte()];
      const { key, value } = record.read(reader);
      const decoded = decodeShareStateRecord(key, value);
      if (type === undefined || !decoded.ok || decoded.record.type !== 'snapshot') {
        throw new MalformedRecord('has no share group state');
      }
      return { type, id: decoded.record.id, state: decoded.record.value! };
    },
  };
}

const writeCodec = messageCodec<Write>(WRITES);
type ReadMessage = StateMessage<Read>;
const snapshotCodec = messageCodec<Read>(READS);
const pagesCodec = trailingOptional(listOf(byteString));
const readCodec: FieldCodec<ReadMessage> = {
  write: (writer, message) => {
    const { pages = [] } = message.state;
    snapshotCodec.write(writer, message);
    if (pages.length > 0)
      pagesCodec.write(
        writer,
        pages.map(({ bytes }) => bytes),
      );
  },
  read: (reader) => {
    const { type, id, state } = snapshotCodec.read(reader);
    return { type, id, state: { ...state, pages: pagesCodec.read(reader)?.map(decodePage) } };
  },
};

export class ShareStateClient {
  readonly #options: ShareStateClientOptions;
  readonly #writes: BrokerCalls<StateMessage<Write>, undefined>;
  readonly #reads: BrokerCalls<ReadMessage, ReadMessage>;
  readonly #sleeper: Sleeper;

  constructor(options: ShareStateClientOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
    this.#writes = batchedCalls(options, {
      kind: requestKinds.shareStateWrites,
      timeoutMs: TIMEOUT_MS,
      request: writeCodec,
      handle: (batch) => Promise.all(batch.map((each) => this.#write(each))),
    });
    this.#reads = brokerCalls(options, {
      kind: requestKinds.shareStateReads,
      timeoutMs: TIMEOUT_MS,
      request: readCodec,
      response: () => readCodec,
      handle: (message) => this.#read(message),
    });
  }

  /**
   * Creates the state of a partition that a group begins to consume. Has no effect if it exists with the same
   * state epoch, and replaces a state with an older one. A start offset of -1 is decided when a member first
   * fetches.
   */
  async initialize({
    stateEpoch,
    startOffset,
    ...id
  }: SharePartitionId & { readonly stateEpoch: number; readonly startOffset: number }): Promise<
    Failure | undefined
  > {
    const topic = await this.#options.ensureTopic(RETRY_TIMEOUT_MS);
    if (isFailure(topic)) return topic;
    return call(
      this.#writes,
      { type: 'initialize', id, state: { ...EMPTY, stateEpoch, startOffset } },
      this.#sleeper,
      RETRY_TIMEOUT_MS,
    );
  }

  /** No share group has ever read a partition. */
  get isEmpty(): boolean {
    return this.#options.image().topicByName(SHARE_STATE_TOPIC) === undefined;
  }

  /** Deletes the state of a share partition. Also succeeds if there is no state. */
  delete(id: SharePartitionId): Promise<Failure | undefined> {
    if (this.isEmpty) return Promise.resolve(undefined);
    return call(this.#writes, { type: 'delete', id, state: EMPTY }, this.#sleeper, RETRY_TIMEOUT_MS);
  }

  /** The committed offsets of the group. RESOURCE_NOT_FOUND if it does not consume the partition. */
  async summary(id: SharePartitionId): Promise<ShareStateSummary | Failure> {
    const state = await this.committed(id, this.#sleeper, RETRY_TIMEOUT_MS);
    if (isFailure(state)) return state;
    const { stateEpoch, leaderEpoch, startOffset, completeCount } = state;
    return { ok: true, stateEpoch, leaderEpoch, startOffset, completeCount };
  }

  /**
   * The committed state without its pages. Retries until `sleeper` is closed. RESOURCE_NOT_FOUND if the group
   * does not consume the partition.
   */
  async committed(
    id: SharePartitionId,
    sleeper: Sleeper,
    timeoutMs = Infinity,
  ): Promise<ShareSnapshot | Failure> {
    const message: ReadMessage = { type: 'summary', id, state: EMPTY };
    const response = await call(this.#reads, message, sleeper, timeoutMs);
    return isFailure(response) ? response : response.state;
  }

  /**
   * Reads the state for a new leader of the partition, and fences earlier leaders, which can no longer write
   * it. Retries until `sleeper` is closed.
   */
  async read(
    id: SharePartitionId,
    leaderEpoch: number,
    sleeper: Sleeper,
  ): Promise<(PagedState & ShareSnapshot) | Failure> {
    const message: ReadMessage = { type: 'read', id, state: { ...EMPTY, leaderEpoch } };
    const response = await call(this.#reads, message, sleeper, Infinity);
    return isFailure(response) ? response : { ...response.state, leaderEpoch };
  }

  /**
   * Stores a change of the state. `state` is the snapshot that the leader got from `read`. Retries until
   * `sleeper` is closed. A large change takes several writes, so a part of it may be stored after an error.
   */
  async write(
    id: SharePartitionId,
    state: ShareSnapshot,
    change: ShareStateChange,
    sleeper: Sleeper,
  ): Promise<Failure | undefined> {
    for (const part of splitStateChange(change)) {
      const failed = await call(
        this.#writes,
        { type: 'write', id, state: { ...state, ...part } },
        sleeper,
        Infinity,
      );
      if (failed !== undefined) return failed;
    }
    return undefined;
  }

  close(): void {
    this.#sleeper.close();
  }

  async #write({ type, id, state }: StateMessage<Write>): Promise<Failure | undefined> {
    const { coordinator } = this.#options;
    const { stateEpoch, leaderEpoch, startOffset } = state;
    const response = await coordinator.send(
      type === 'initialize'
        ? { type, id, stateEpoch, startOffset }
        : type === 'write'
          ? { type, id, state, leaderEpoch, change: state }
          : { type, id },
    );
    return response.ok ? undefined : response;
  }

  async #read(message: ReadMessage): Promise<ReadMessage | Failure> {
    const { type, id } = message;
    const { coordinator } = this.#options;
    if (type === 'summary') {
      const state = coordinator.describe(id);
      if (isFailure(state)) return state;
      return state === undefined ? failure('RESOURCE_NOT_FOUND') : { ...message, state };
    }
    const response = await coordinator.send({ type, id, leaderEpoch: message.state.leaderEpoch });
    if (!response.ok) return response;
    return 'state' in response ? { ...message, state: response.state } : failure('UNKNOWN_SERVER_ERROR');
  }
}

function call<Type, Response>(
  calls: BrokerCalls<StateMessage<Type>, Response>,
  message: StateMessage<NoInfer<Type>>,
  sleeper: Sleeper,
  timeoutMs: number,
): Promise<Response | Failure> {
  const key = shareStateKey(message.id);
  return retry(sleeper, { timeoutMs, ...RETRY }, () =>
    calls.callCoordinator(SHARE_STATE_TOPIC, key, message),
  );
}
