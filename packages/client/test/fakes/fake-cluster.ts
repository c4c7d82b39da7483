// A fake cluster with in-memory partitions. Each broker is a grpc-js server with LogService and
// ClusterService on its own port. It validates and stores batches like a leader (offsets, producer sequences,
// the last five batches). Tests inject faults, e.g. with `onProduce` for each batch or `broker.sever()` for
// connections.
import type { Writable } from 'node:stream';
import {
  Server,
  ServerCredentials,
  status,
  type ServerDuplexStream,
  type UntypedServiceImplementation,
  type handleUnaryCall,
} from '@grpc/grpc-js';
import { nodeCodecs } from '@tidemark/compression';
import { errorTable, type ErrorName, type LeaderEpoch, type Offset } from '@tidemark/core';
import { clusterService, groupService, logService, transactionService } from '@tidemark/grpc';
import {
  THROTTLE_CORRELATION_ID,
  type DescribeTransactionsRequestOutput,
  type EndTxnRequestOutput,
  type FetchPartitionOutput,
  type FetchPartitionResult,
  type FetchStreamRequestOutput,
  type FetchStreamResponse,
  type GetMetadataRequestOutput,
  type InitProducerIdRequestOutput,
  type TxnOffsetCommitRequestOutput,
  type DeleteRecordsRequestOutput,
  type ListOffsetsRequestOutput,
  type OffsetForLeaderEpochRequestOutput,
  type PollPreparedTransactionsRequestOutput,
  type PrepareTxnRequestOutput,
  type ProducePartitionOutput,
  type ProducePartitionResult,
  type ProduceStreamRequestOutput,
  type ProduceStreamResponse,
  type WatchMetadataRequestOutput,
} from '@tidemark/messages';
import {
  batchBaseOffset,
  batchBaseSequence,
  batchLastOffset,
  batchMaxTimestamp,
  batchProducerEpoch,
  batchProducerId,
  batchRecordCount,
  batchSizeBytes,
  RecordCursor,
  rewriteBatch,
} from '@tidemark/record';
import type { FakeCoordinator } from './fake-coordinator.ts';
import { FakeTransactions } from './fake-transactions.ts';

export type Fault =
  /** Store and respond. */
  | 'store'
  /** Store, but do not respond. */
  | 'lose-answer'
  /** Neither store nor respond. */
  | 'lose-request'
  /** Store, then close the stream with an error. */
  | 'store-and-cut'
  /** Close the stream with an error. */
  | 'cut'
  /** Respond with this error without storing. */
  | ErrorName;

export interface ProduceAttempt {
  readonly broker: FakeBroker;
  readonly topic: string;
  readonly partition: number;
  readonly bytes: Uint8Array;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly recordCount: number;
  /** Counts the attempts on all partitions, starting at 1. */
  readonly attempt: number;
}

interface ProducerState {
  epoch: number;
  nextSequence: number;
  readonly recent: { baseSequence: number; recordCount: number; baseOffset: number }[];
}

export class FakePartition {
  leaderId = 1;
  leaderEpoch = 0;
  logStartOffset = 0;
  endOffset = 0;
  /** Where readers of committed records stop. Undefined: at the end. */
  lastStableOffset: number | undefined;
  /** Leader epochs and their start offsets. */
  readonly epochs: { epoch: number; startOffset: number }[] = [{ epoch: 0, startOffset: 0 }];
  batches: Uint8Array[] = [];
  /** Batches that are damaged on the leader's disk. */
  readonly unreadable = new Set<Uint8Array>();
  /** Only sent to readers of committed data. */
  readonly aborted: { producerId: number; firstOffset: number; lastOffset: number }[] = [];
  readonly producers = new Map<number, ProducerState>();

  /** Returns an error, or the offset of the batch. */
  append(batch: Uint8Array): ErrorName | { baseOffset: number; duplicate: boolean } {
    const id = batchProducerId(batch);
    const epoch = batchProducerEpoch(batch);
    const baseSequence = batchBaseSequence(batch);
    const recordCount = batchRecordCount(batch);
    let state = this.producers.get(id);
    if (id >= 0) {
      if (state !== undefined && epoch < state.epoch) return 'INVALID_PRODUCER_EPOCH';
      if (state === undefined || epoch > state.epoch) {
        if (state !== undefined && baseSequence !== 0) return 'OUT_OF_ORDER_SEQUENCE_NUMBER';
        state = { epoch, nextSequence: baseSequence, recent: [] };
        this.producers.set(id, state);
      }
      const same = state.recent.find(
        (seen) => seen.baseSequence === baseSequence && seen.recordCount === recordCount,
      );
      if (same !== undefined) return { baseOffset: same.baseOffset, duplicate: true };
      if (baseSequence < state.nextSequence) return 'DUPLICATE_SEQUENCE_NUMBER';
      if (baseSequence > state.nextSequence) return 'OUT_OF_ORDER_SEQUENCE_NUMBER';
      state.nextSequence = (baseSequence + recordCount) & 0x7fffffff;
      state.recent.push({ baseSequence, recordCount, baseOffset: this.endOffset });
      if (state.recent.length > 5) state.recent.shift();
    }
    const baseOffset = this.endOffset;
    const stored = Uint8Array.from(batch);
    rewriteBatch(stored, 0, baseOffset as Offset, this.leaderEpoch as LeaderEpoch);
    this.batches.push(stored);
    this.endOffset += recordCount;
    return { baseOffset, duplicate: false };
  }

  /** Appends another client's batch unchanged. */
  place(batch: Uint8Array): void {
    const stored = Uint8Array.from(batch);
    const span = batchLastOffset(stored) - batchBaseOffset(stored) + 1;
    rewriteBatch(stored, 0, this.endOffset as Offset, this.leaderEpoch as LeaderEpoch);
    this.batches.push(stored);
    this.endOffset += span;
  }

  /** Text values in log order. */
  values(): string[] {
    const cursor = new RecordCursor({ codecs: nodeCodecs() });
    const values: string[] = [];
    for (const batch of this.batches) {
      cursor.load(batch);
      while (cursor.next()) values.push(Buffer.from(cursor.value() ?? []).toString());
    }
    return values;
  }

  electLeader(leaderId: number): void {
    this.leaderId = leaderId;
    this.leaderEpoch += 1;
    this.epochs.push({ epoch: this.leaderEpoch, startOffset: this.endOffset });
  }
}

export class FakeTopic {
  readonly name: string;
  id: string;
  readonly partitions: FakePartition[];

  constructor(name: string, id: string, partitionCount: number) {
    this.name = name;
    this.id = id;
    this.partitions = Array.from({ length: partitionCount }, () => new FakePartition());
  }

  /** Increases the number of partitions. */
  grow(partitionCount: number): void {
    while (this.partitions.length < partitionCount) this.partitions.push(new FakePartition());
  }
}

const detail = (name: ErrorName, message: string = errorTable[name].message) => ({
  name,
  message,
  code: errorTable[name].code,
  retriable: errorTable[name].retriable,
});

type ProduceCall = ServerDuplexStream<ProduceStreamRequestOutput, ProduceStreamResponse>;
type WatchCall = ServerDuplexStream<WatchMetadataRequestOutput, unknown> & {
  request?: WatchMetadataRequestOutput;
};
type FetchCall = ServerDuplexStream<FetchStreamRequestOutput, FetchStreamResponse>;

function unary<Request, Response>(
  respond: (request: Request) => Response,
): handleUnaryCall<Request, Response> {
  return (call, callback) => callback(null, respond(call.request));
}

interface Pushed {
  readonly entry: FetchPartitionOutput;
  readonly isCommitted: boolean;
  nextOffset: number;
}

export class FakeFetchStream {
  readonly broker: FakeBroker;
  readonly call: FetchCall;
  readonly pushed = new Map<string, Pushed>();
  creditBytes = 0;
  creditGiven = 0;
  bytesPushed = 0;

  constructor(broker: FakeBroker, call: FetchCall) {
    this.broker = broker;
    this.call = call;
  }

  send(result: FetchPartitionResult): void {
    this.call.write({ results: [result] });
  }

  pump(): void {
    if (this.broker.isFrozen) return;
    for (const [name, pushed] of this.pushed) {
      while (this.pushed.get(name) === pushed && this.#pushOne(name, pushed));
    }
  }

  #pushOne(name: string, pushed: Pushed): boolean {
    const { entry } = pushed;
    const topic = this.broker.cluster.topics.get(entry.topic);
    const partition = topic?.partitions[entry.partition];
    const response = {
      topic: entry.topic,
      topicId: entry.topicId,
      partition: entry.partition,
      positionId: entry.positionId,
      highWatermark: partition?.endOffset ?? -1,
      logStartOffset: partition?.logStartOffset ?? -1,
      leaderEpoch: partition?.leaderEpoch ?? -1,
    };
    const fail = (error: ErrorName): boolean => {
      this.pushed.delete(name);
      this.send({ ...response, error: detail(error) });
      return false;
    };
    if (topic === undefined || partition === undefined) return fail('UNKNOWN_TOPIC_OR_PARTITION');
    const rejected = this.broker.cluster.rejectedReads.get(entry.topic);
    if (rejected !== undefined) return fail(rejected);
    if (entry.topicId !== topic.id) return fail('UNKNOWN_TOPIC_ID');
    if (partition.leaderId !== this.broker.id) return fail('NOT_LEADER_OR_FOLLOWER');
    const epochError = this.broker.epochError(partition, entry.currentLeaderEpoch);
    if (epochError !== undefined) return fail(epochError);
    if (pushed.nextOffset < partition.logStartOffset || pushed.nextOffset > partition.endOffset) {
      return fail('OFFSET_OUT_OF_RANGE');
    }
    const first = partition.batches.findIndex((bytes) => batchLastOffset(bytes) >= pushed.nextOffset);
    const batch = partition.batches[first];
    if (batch !== undefined && partition.unreadable.has(batch)) return fail('CORRUPT_MESSAGE');
    if (batch === undefined || this.creditBytes <= 0) return false;
    const together = partition.batches.slice(first, first + this.broker.cluster.batchesPerPush);
    const bytes = Buffer.concat(together);
    const from = pushed.nextOffset;
    pushed.nextOffset = batchLastOffset(together.at(-1)!) + 1;
    this.creditBytes -= bytes.length;
    this.bytesPushed += bytes.length;
    const abortedTransactions = pushed.isCommitted
      ? partition.aborted.filter(({ lastOffset }) => lastOffset >= from)
      : [];
    this.send({ ...response, batches: bytes, abortedTransactions });
    return true;
  }
}

export class FakeBroker {
  readonly cluster: FakeCluster;
  readonly id: number;
  port = 0;
  /** The leader epoch that the broker assumes for all partitions. Undefined if it knows the actual ones. */
  believedEpoch: number | undefined;
  /** The broker keeps its connections open, but does not respond. */
  isFrozen = false;
  /** Number of probes received on fetch streams. */
  probes = 0;
  readonly fetchStreams = new Set<FakeFetchStream>();
  readonly produceStreams = new Set<ProduceCall>();
  readonly watches = new Set<WatchCall>();
  #server: Server | undefined;

  constructor(cluster: FakeCluster, id: number) {
    this.cluster = cluster;
    this.id = id;
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  /** After `stop`, restarts the broker at its old address. */
  async start(): Promise<void> {
    const server = new Server({ 'grpc.max_receive_message_length': -1 });
    this.#server = server;
    const { cluster } = this;
    server.addService(clusterService, {
      GetMetadata: ((call, callback) => {
        if (this.isFrozen) return;
        const { topics, allTopics } = call.request;
        callback(
          null,
          cluster.requestedMetadata(
            topics.map(({ name }) => name),
            allTopics,
          ),
        );
      }) satisfies handleUnaryCall<GetMetadataRequestOutput, unknown>,
      DescribeCluster: unary(() => ({ clusterId: 'fake', controllerId: 1, version: 'fake' })),
      WatchMetadata: (call: WatchCall) => this.#watchMetadata(call),
    });
    server.addService(logService, {
      Produce: unary(() => ({})),
      ProduceStream: (call: ProduceCall) => this.#produceStream(call),
      Fetch: unary(() => ({})),
      FetchStream: (call: FetchCall) => this.#fetchStream(call),
      ListOffsets: ((call, callback) => {
        if (this.isFrozen) return;
        callback(null, {
          results: call.request.partitions.map((entry) =>
            cluster.listOffset(this, entry, call.request.isolationLevel),
          ),
        });
      }) satisfies handleUnaryCall<ListOffsetsRequestOutput, unknown>,
      OffsetForLeaderEpoch: unary(({ partitions }: OffsetForLeaderEpochRequestOutput) => ({
        results: partitions.map((entry) => cluster.epochEnd(this, entry)),
      })),
      DeleteRecords: unary(({ partitions }: DeleteRecordsRequestOutput) => ({
        results: partitions.map(({ topic, partition, beforeOffset }) => {
          cluster.deletions.push(beforeOffset);
          const failed = cluster.onDelete();
          const error = failed === undefined ? null : detail(failed);
          return { topic, partition, error, logStartOffset: failed === undefined ? beforeOffset : -1 };
        }),
      })),
      InitProducerId: unary((request: InitProducerIdRequestOutput) =>
        request.transactionalId === '' ? cluster.initProducerId() : cluster.transactions.init(request),
      ),
    });
    server.addService(transactionService, {
      FindTransactionCoordinators: unary(() => ({
        coordinators: [{ nodeId: 1, host: '127.0.0.1', port: cluster.broker(1).port }],
      })),
      EndTxn: ((call, callback) => {
        const response = cluster.transactions.end(call.request);
        if (response === undefined) callback({ code: status.UNAVAILABLE, details: 'cut' });
        else callback(null, response);
      }) satisfies handleUnaryCall<EndTxnRequestOutput, unknown>,
      PrepareTxn: unary((request: PrepareTxnRequestOutput) => cluster.transactions.prepare(request)),
      PollPreparedTransactions: unary((request: PollPreparedTransactionsRequestOutput) =>
        cluster.transactions.poll(request),
      ),
      DescribeTransactions: unary(({ transactionalIds }: DescribeTransactionsRequestOutput) => ({
        transactions: transactionalIds.map((id) => cluster.transactions.describe(id)),
      })),
      TxnOffsetCommit: unary((request: TxnOffsetCommitRequestOutput) =>
        cluster.transactions.addOffsets(request),
      ),
    });
    server.addService(groupService, this.#groupHandlers());
    this.port = await new Promise<number>((resolve, reject) => {
      server.bindAsync(this.address, ServerCredentials.createInsecure(), (error, port) =>
        error === null ? resolve(port) : reject(error),
      );
    });
  }

  /** The error for a request with another leader epoch (KIP-320). */
  epochError(log: FakePartition, currentLeaderEpoch: number | null | undefined): ErrorName | undefined {
    if (currentLeaderEpoch === null || currentLeaderEpoch === undefined || currentLeaderEpoch < 0) {
      return undefined;
    }
    const known = this.believedEpoch ?? log.leaderEpoch;
    if (currentLeaderEpoch === known) return undefined;
    const error = currentLeaderEpoch < known ? 'FENCED_LEADER_EPOCH' : 'UNKNOWN_LEADER_EPOCH';
    this.cluster.epochErrors.push(error);
    return error;
  }

  /** Sends the current metadata to the broker's watchers. */
  announce(): void {
    for (const call of this.watches) this.#notify(call);
  }

  #groupHandlers(): UntypedServiceImplementation {
    const handler =
      (method: string): handleUnaryCall<unknown, unknown> =>
      (call, callback) => {
        const { coordinator } = this.cluster;
        if (coordinator === undefined) throw new Error('this cluster has no coordinator');
        coordinator.serve(method, call.request, this.id).then(
          (response) => callback(null, response),
          (error: unknown) => callback(error as Error),
        );
      };
    return Object.fromEntries(Object.keys(groupService).map((method) => [method, handler(method)]));
  }

  /** Fails all streams, like a broken connection. */
  sever(): void {
    for (const call of this.produceStreams) cut(call);
    for (const { call } of this.fetchStreams) cut(call);
    for (const call of this.watches) cut(call);
  }

  /** Sends a throttle time, as after a quota change. */
  reportThrottle(throttleMs: number): void {
    const response = { correlationId: THROTTLE_CORRELATION_ID, response: { results: [], throttleMs } };
    for (const call of this.produceStreams) call.write(response);
  }

  stop(): void {
    this.#server?.forceShutdown();
  }

  #watchMetadata(call: WatchCall): void {
    if (!this.cluster.watchable) {
      call.end();
      return;
    }
    const forget = (): void => void this.watches.delete(call);
    call.on('cancelled', forget);
    call.on('error', forget);
    call.on('data', ({ topics, allTopics }: WatchMetadataRequestOutput) => {
      if (call.cancelled) return;
      call.request = {
        topics: [...(call.request?.topics ?? []), ...topics],
        allTopics: call.request?.allTopics === true || allTopics,
      };
      // The list of brokers never changes here, so a watch without topics needs only its first response.
      if (call.request.allTopics || call.request.topics.length > 0) this.watches.add(call);
      this.#notify(call);
    });
  }

  #notify(call: WatchCall): void {
    if (this.isFrozen) return;
    const names = call.request!.topics.map(({ name }) => name);
    call.write({ metadata: this.cluster.metadata(names, call.request!.allTopics) });
  }

  #produceStream(call: ProduceCall): void {
    this.produceStreams.add(call);
    const forget = (): void => void this.produceStreams.delete(call);
    call.on('end', () => {
      void this.cluster.pause.then(() => {
        forget();
        call.end();
      });
    });
    call.on('cancelled', forget);
    call.on('error', forget);
    call.on('data', (message: ProduceStreamRequestOutput) => {
      if (!this.produceStreams.has(call)) return;
      void this.cluster.pause.then(() => {
        this.#produce(call, message);
      });
    });
  }

  #produce(call: ProduceCall, message: ProduceStreamRequestOutput): void {
    const { correlationId, request } = message;
    if (!this.produceStreams.has(call) || this.isFrozen) return;
    this.cluster.traceParents.push(message.traceparent);
    const results: ProducePartitionResult[] = [];
    let responded = request?.acks !== 'ACKS_NONE';
    const bytes = (request?.partitions ?? []).reduce((sum, { batches }) => sum + batches.length, 0);
    if (bytes > this.cluster.maxRequestBytes) {
      const details = `Received message larger than max (${bytes} vs ${this.cluster.maxRequestBytes})`;
      call.emit('error', Object.assign(new Error(details), { code: 8, details }));
      this.produceStreams.delete(call);
      return;
    }
    for (const entry of request?.partitions ?? []) {
      const result = this.#store(entry, request!.transactionalId);
      if (result === 'cut') {
        cut(call, this.cluster.cutStatus);
        this.produceStreams.delete(call);
        return;
      }
      if (result === 'silent') responded = false;
      else results.push(result);
    }
    this.cluster.pumpAll();
    if (!responded) return;
    const response = { correlationId, response: { results, throttleMs: this.cluster.throttleMs } };
    if (this.cluster.holdResponses) this.cluster.heldResponses.push(() => call.write(response));
    else call.write(response);
  }

  /** Like a real log, stores either all batches of an entry or none. */
  #store(entry: ProducePartitionOutput, transactionalId: string): ProducePartitionResult | 'cut' | 'silent' {
    const { cluster } = this;
    const { topic, partition } = entry;
    const batches = batchesIn(entry.batches);
    const attempts = batches.map((bytes): ProduceAttempt => {
      const attempt = {
        broker: this,
        topic,
        partition,
        bytes,
        producerId: batchProducerId(bytes),
        producerEpoch: batchProducerEpoch(bytes),
        baseSequence: batchBaseSequence(bytes),
        recordCount: batchRecordCount(bytes),
        attempt: cluster.attempts.length + 1,
      };
      cluster.attempts.push(attempt);
      return attempt;
    });
    const log = cluster.topics.get(topic)?.partitions[partition];
    const response = { topic, partition, topicId: entry.topicId, leaderEpoch: log?.leaderEpoch ?? -1 };
    const faults = attempts.map((attempt) => cluster.onProduce(attempt));
    const fault = faults.find((each) => each !== 'store') ?? 'store';
    if (fault === 'cut') return 'cut';
    if (fault === 'lose-request') return 'silent';
    if (log === undefined)
      return { ...response, error: detail('UNKNOWN_TOPIC_OR_PARTITION'), baseOffset: -1 };
    if (log.leaderId !== this.id) {
      const currentLeader = cluster.hintLeaders
        ? { leaderId: log.leaderId, leaderEpoch: log.leaderEpoch }
        : null;
      return { ...response, error: detail('NOT_LEADER_OR_FOLLOWER'), baseOffset: -1, currentLeader };
    }
    const epochError = this.epochError(log, entry.currentLeaderEpoch);
    if (epochError !== undefined) return { ...response, error: detail(epochError), baseOffset: -1 };
    if (fault !== 'store' && fault !== 'lose-answer' && fault !== 'store-and-cut') {
      return { ...response, error: detail(fault), baseOffset: -1 };
    }
    if (transactionalId !== '') {
      const rejected = cluster.transactions.join(transactionalId, batches[0]!);
      if (rejected !== undefined) return { ...response, error: detail(rejected), baseOffset: -1 };
    }
    const stored = batches.map((bytes) => log.append(bytes));
    if (fault === 'store-and-cut') return 'cut';
    if (fault === 'lose-answer') return 'silent';
    const [first] = stored;
    if (first === undefined || typeof first === 'string') {
      return { ...response, error: detail(first ?? 'INVALID_RECORD'), baseOffset: -1 };
    }
    if (stored.some((each) => typeof each === 'string' || each.duplicate !== first.duplicate)) {
      throw new Error('all batches of an entry must get the same result');
    }
    return {
      ...response,
      baseOffset: first.baseOffset,
      duplicate: first.duplicate,
      logAppendTimeMs: -1,
      logStartOffset: log.logStartOffset,
      inSyncReplicas: [log.leaderId],
      onDisk: true,
    };
  }

  #fetchStream(call: FetchCall): void {
    if (this.cluster.rejectsLogins) {
      call.emit('error', Object.assign(new Error('login'), { code: 16, details: 'login failed' }));
      return;
    }
    const stream = new FakeFetchStream(this, call);
    this.fetchStreams.add(stream);
    this.cluster.fetchStreamsOpened += 1;
    const forget = (): void => void this.fetchStreams.delete(stream);
    call.on('end', () => {
      forget();
      call.end();
    });
    call.on('cancelled', forget);
    call.on('error', forget);
    call.on('data', (request: FetchStreamRequestOutput) => {
      stream.creditBytes += request.creditBytes;
      stream.creditGiven += request.creditBytes;
      for (const { topic, partition } of request.remove) stream.pushed.delete(`${topic}-${partition}`);
      const isCommitted = request.isolationLevel === 'ISOLATION_LEVEL_READ_COMMITTED';
      for (const entry of request.add) {
        this.cluster.fetchPositions.push(entry);
        const pushed = { entry, nextOffset: entry.fetchOffset, isCommitted };
        stream.pushed.set(`${entry.topic}-${entry.partition}`, pushed);
      }
      if (request.probe) this.probes += 1;
      if (this.isFrozen) return;
      if (request.probe) call.write({ results: [] });
      else stream.pump();
    });
  }
}

function batchesIn(bytes: Uint8Array): readonly Uint8Array[] {
  const batches: Uint8Array[] = [];
  for (let at = 0; at < bytes.length; at += batchSizeBytes(bytes, at)) {
    batches.push(bytes.subarray(at, at + batchSizeBytes(bytes, at)));
  }
  return batches;
}

/** Fails the call like a broken transport, with an error and without a response. */
function cut(call: Pick<Writable, 'emit' | 'write'>, code = 14): void {
  // The status follows the messages that are still buffered. A write in the meantime, such as the response to
  // a late request, would destroy the stream without a status, and the client would wait forever.
  call.write = () => false;
  call.emit('error', Object.assign(new Error('cut'), { code, details: 'cut' }));
}

export class FakeCluster {
  readonly brokers: FakeBroker[];
  readonly topics = new Map<string, FakeTopic>();
  /** Coordinates all groups. Undefined if there are no groups. */
  coordinator: FakeCoordinator | undefined;
  readonly transactions = new FakeTransactions();
  readonly attempts: ProduceAttempt[] = [];
  /** The gRPC status with which a fault closes a produce stream. Default: UNAVAILABLE. */
  cutStatus: number | undefined;
  /** All positions requested on fetch streams, in order. */
  readonly fetchPositions: FetchPartitionOutput[] = [];
  fetchStreamsOpened = 0;
  /** Number of batches per message to a reader. */
  batchesPerPush = 1;
  /** A larger produce request ends its stream without being read. */
  maxRequestBytes = Infinity;
  metadataRequests = 0;
  /** How many changes the brokers know. */
  metadataOffset = 0;
  /** Topics in the last metadata request. */
  requestedTopics: readonly string[] = [];
  /** Errors returned for requests with another leader epoch, in order. */
  readonly epochErrors: ErrorName[] = [];
  /** Leader epochs in ListOffsets and OffsetForLeaderEpoch requests. */
  readonly lookupEpochs: (number | null | undefined)[] = [];
  /** Whether WatchMetadata is served. */
  watchable = true;
  /** Decides what happens to an incoming batch. */
  onProduce: (attempt: ProduceAttempt) => Fault = () => 'store';
  /** Produce requests are processed after this promise settles. */
  pause: Promise<void> = Promise.resolve();
  holdResponses = false;
  /** Trace parents of all produce requests, in order of arrival. */
  readonly traceParents: string[] = [];
  throttleMs = 0;
  readonly heldResponses: (() => void)[] = [];
  /** Topics that clients may not describe. */
  readonly hiddenTopics = new Set<string>();
  /** Errors for fetches, by topic. */
  readonly rejectedReads = new Map<string, ErrorName>();
  /** Fetch streams fail as if the client's login was rejected. */
  rejectsLogins = false;
  hintLeaders = true;
  /** Called before the response for each partition of ListOffsets. */
  onListOffset: () => void = () => undefined;
  /** Called before the response to OffsetForLeaderEpoch. */
  onEpochEnd: () => void = () => undefined;
  /** End offsets of all requested deletions. */
  readonly deletions: number[] = [];
  onDelete: () => ErrorName | undefined = () => undefined;
  onInitProducerId: () => ErrorName | undefined = () => undefined;
  #nextProducerId = 1000;

  private constructor(brokerCount: number) {
    this.brokers = Array.from({ length: brokerCount }, (_, index) => new FakeBroker(this, index + 1));
  }

  static async start(brokerCount = 1): Promise<FakeCluster> {
    const cluster = new FakeCluster(brokerCount);
    for (const broker of cluster.brokers) await broker.start();
    return cluster;
  }

  get bootstrap(): string[] {
    return this.brokers.map(({ address }) => address);
  }

  broker(id: number): FakeBroker {
    return this.brokers[id - 1]!;
  }

  addTopic(name: string, partitionCount = 1): FakeTopic {
    const id = `${this.topics.size}`.padStart(21, 'A') + 'A';
    const topic = new FakeTopic(name, id, partitionCount);
    this.topics.set(name, topic);
    return topic;
  }

  /** Deletes the topic and creates another one with the same name. */
  remakeTopic(name: string): FakeTopic {
    const { id, partitions } = this.topic(name);
    const remade = new FakeTopic(name, `B${id.slice(1)}`, partitions.length);
    this.topics.set(name, remade);
    return remade;
  }

  topic(name: string): FakeTopic {
    return this.topics.get(name)!;
  }

  partition(topic: string, partition = 0): FakePartition {
    return this.topics.get(topic)!.partitions[partition]!;
  }

  /** All brokers send the current metadata to their watchers. */
  announce(): void {
    for (const broker of this.brokers) broker.announce();
  }

  /** Sends the held responses in the given order. */
  releaseResponses(order?: readonly number[]): void {
    const held = this.heldResponses.splice(0);
    const turns = order ?? held.map((_, index) => index);
    for (const index of turns) held[index]!();
  }

  pumpAll(): void {
    for (const broker of this.brokers) for (const stream of broker.fetchStreams) stream.pump();
  }

  stop(): void {
    for (const broker of this.brokers) broker.stop();
  }

  initProducerId() {
    const error = this.onInitProducerId();
    if (error !== undefined) return { error: detail(error) };
    return { producerId: this.#nextProducerId++, producerEpoch: 0 };
  }

  requestedMetadata(names: readonly string[], all: boolean) {
    this.metadataRequests += 1;
    this.requestedTopics = names;
    return this.metadata(names, all);
  }

  metadata(names: readonly string[], all: boolean) {
    const seen = [...this.topics.keys()].filter((name) => !this.hiddenTopics.has(name));
    const requested = all ? seen : names;
    return {
      clusterId: 'fake',
      controllerId: 1,
      metadataOffset: this.metadataOffset,
      brokers: this.brokers.map(({ id, port }) => ({ id, host: '127.0.0.1', port })),
      topics: requested.map((name) => {
        const topic = this.topics.get(name);
        if (this.hiddenTopics.has(name)) return { name, error: detail('TOPIC_AUTHORIZATION_FAILED') };
        if (topic === undefined) return { name, error: detail('UNKNOWN_TOPIC_OR_PARTITION') };
        return {
          name,
          topicId: topic.id,
          partitions: topic.partitions.map(({ leaderId, leaderEpoch }, partition) => ({
            partition,
            leaderId,
            leaderEpoch,
            replicas: [leaderId],
            inSyncReplicas: [leaderId],
          })),
        };
      }),
    };
  }

  listOffset(
    broker: FakeBroker,
    entry: ListOffsetsRequestOutput['partitions'][number],
    isolationLevel: ListOffsetsRequestOutput['isolationLevel'],
  ) {
    const { topic, partition, timestampMs } = entry;
    this.onListOffset();
    const log = this.topics.get(topic)?.partitions[partition];
    if (log?.leaderId !== broker.id) {
      return { topic, partition, error: detail('NOT_LEADER_OR_FOLLOWER'), offset: -1 };
    }
    const epochError = broker.epochError(log, entry.currentLeaderEpoch);
    this.lookupEpochs.push(entry.currentLeaderEpoch);
    if (epochError !== undefined) return { topic, partition, error: detail(epochError), offset: -1 };
    const { leaderEpoch } = log;
    const isCommitted = isolationLevel === 'ISOLATION_LEVEL_READ_COMMITTED';
    const endOffset = isCommitted ? (log.lastStableOffset ?? log.endOffset) : log.endOffset;
    if (timestampMs === -1) return { topic, partition, offset: endOffset, leaderEpoch };
    if (timestampMs === -2) return { topic, partition, offset: log.logStartOffset, leaderEpoch };
    if (timestampMs < 0) return { topic, partition, error: detail('INVALID_REQUEST'), offset: -1 };
    const found = log.batches.find((batch) => batchMaxTimestamp(batch) >= timestampMs);
    return { topic, partition, leaderEpoch, offset: found === undefined ? -1 : batchBaseOffset(found) };
  }

  epochEnd(broker: FakeBroker, entry: OffsetForLeaderEpochRequestOutput['partitions'][number]) {
    const { topic, partition } = entry;
    this.onEpochEnd();
    const { id: topicId, partitions } = this.topics.get(topic)!;
    const log = partitions[partition];
    if (log?.leaderId !== broker.id) {
      return { topic, partition, error: detail('NOT_LEADER_OR_FOLLOWER'), leaderEpoch: -1, endOffset: -1 };
    }
    const epochError = broker.epochError(log, entry.currentLeaderEpoch);
    this.lookupEpochs.push(entry.currentLeaderEpoch);
    const nothing = { topic, topicId, partition, leaderEpoch: -1, endOffset: -1 };
    if (epochError !== undefined) return { ...nothing, error: detail(epochError) };
    // Like Kafka's epoch cache, returns nothing for an epoch above all known ones.
    if (entry.leaderEpoch > (log.epochs.at(-1)?.epoch ?? -1)) return nothing;
    const at = log.epochs.findLastIndex(({ epoch }) => epoch <= entry.leaderEpoch);
    const endOffset = log.epochs[at + 1]?.startOffset ?? log.endOffset;
    return { topic, topicId, partition, leaderEpoch: log.epochs[at]?.epoch ?? -1, endOffset };
  }
}
