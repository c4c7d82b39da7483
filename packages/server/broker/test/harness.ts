// One broker in this process with its own folder and random ports, and a plain grpc-js client, which shows
// what third-party clients see.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import { Client, credentials, type ClientReadableStream, type MethodDefinition } from '@grpc/grpc-js';
import { pino } from 'pino';
import { packRecords } from '@tidemark/api';
import { NodeClock, startBroker, type BrokerOptions, type RunningBroker } from '@tidemark/broker';
import { brokerConfigs, describeProblems, resolveConfig, type BrokerConfig } from '@tidemark/config';
import { adminService, logService, recordService } from '@tidemark/grpc';
import type {
  CreateTopicResultOutput,
  FetchPartitionResultOutput,
  FetchRequest,
  FetchStreamRequest,
  FetchStreamResponseOutput,
  NewRecord,
  PartitionRef,
  ProducePartition,
  ProducePartitionResultOutput,
  ProduceRequest,
  ProduceStreamRequest,
  ProduceStreamResponseOutput,
  ShareStreamRequest,
  ShareStreamResponseOutput,
} from '@tidemark/messages';
import { BatchBuilder, type BuildOptions } from '@tidemark/record';
import { firstResponse, streamed } from '../../../../test/streamed-calls.ts';

export const silent = pino({ level: 'silent' });

export function temporaryFolder(): string {
  return mkdtempSync(join(tmpdir(), 'tidemark-broker-'));
}

export function testConfig(folder: string, settings: Readonly<Record<string, string>> = {}): BrokerConfig {
  const resolved = resolveConfig(brokerConfigs, {
    options: {
      'log.dirs': folder,
      listeners: 'CLIENT://127.0.0.1:0,PEER://127.0.0.1:0,HTTP://127.0.0.1:0',
      // Creating and deleting the default of up to 50 partitions for each internal topic takes longer than
      // most tests.
      'offsets.topic.num.partitions': '3',
      'transaction.state.log.num.partitions': '3',
      'share.coordinator.state.topic.num.partitions': '3',
      ...settings,
    },
  });
  if (!resolved.ok) throw new Error(describeProblems(resolved.problems));
  return resolved.config;
}

/**
 * Brokers in this process read the same time until `run` is done, so that nothing expires meanwhile. Their
 * timers still fire.
 */
export async function withStoppedClock<T>(run: (wallMs: number) => Promise<T>): Promise<T> {
  const [wallMs, monotonicMs] = [Date.now(), performance.now()];
  const methods = [
    mock.method(NodeClock.prototype, 'wallMs', () => wallMs),
    mock.method(NodeClock.prototype, 'monotonicMs', () => monotonicMs),
  ];
  try {
    return await run(wallMs);
  } finally {
    for (const method of methods) method.mock.restore();
  }
}

type Method<I, O> = Pick<MethodDefinition<I, O>, 'path' | 'requestSerialize' | 'responseDeserialize'>;

export class TestBroker {
  readonly folder: string;
  readonly broker: RunningBroker;
  readonly client: Client;

  private constructor(folder: string, broker: RunningBroker) {
    this.folder = folder;
    this.broker = broker;
    this.client = new Client(`127.0.0.1:${this.port}`, credentials.createInsecure(), {
      'grpc.use_local_subchannel_pool': 1,
    });
  }

  /** Without `folder`, uses a temporary folder that `stop` removes. */
  static async start(
    settings: Readonly<Record<string, string>> = {},
    folder: string = temporaryFolder(),
    options: Partial<Pick<BrokerOptions, 'constants' | 'diskAt' | 'log' | 'tracer'>> = {},
  ): Promise<TestBroker> {
    const config = testConfig(folder, settings);
    return new TestBroker(folder, await startBroker({ config, log: silent, ...options }));
  }

  get port(): number {
    return this.broker.ports.get('CLIENT')!;
  }

  async stop(keepFolder = false): Promise<void> {
    this.client.close();
    await this.broker.close(200);
    if (!keepFolder) rmSync(this.folder, { recursive: true, force: true });
  }

  call<I, O>(method: Method<I, O>, request: I): Promise<O> {
    return firstResponse(this.client, method, request);
  }

  async createTopic(
    name: string,
    partitionCount = 1,
    configs: Record<string, string> = {},
  ): Promise<CreateTopicResultOutput> {
    const { results } = await this.call(adminService.CreateTopics, {
      topics: [{ name, partitionCount, configs }],
    });
    return results[0]!;
  }

  async produce(
    partition: ProducePartition,
    rest: Omit<ProduceRequest, 'partitions'> = {},
  ): Promise<ProducePartitionResultOutput> {
    const { results } = await this.call(streamed.Produce, { ...rest, partitions: [partition] });
    return results[0]!;
  }

  async fetch(
    partition: NonNullable<FetchRequest['partitions']>[number],
    rest: Omit<FetchRequest, 'partitions'> = {},
  ): Promise<FetchPartitionResultOutput> {
    const { results } = await this.call(streamed.Fetch, { ...rest, partitions: [partition] });
    return results[0]!;
  }

  async endOffset(partition: PartitionRef) {
    const { results } = await this.call(logService.ListOffsets, {
      partitions: [{ ...partition, timestampMs: -1 }],
    });
    return results[0]!;
  }

  produceStream(): TestStream<ProduceStreamRequest, ProduceStreamResponseOutput> {
    const { path, requestSerialize, responseDeserialize } = logService.ProduceStream;
    return new TestStream<ProduceStreamRequest, ProduceStreamResponseOutput>(
      this.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize),
    );
  }

  fetchStream(): TestStream<FetchStreamRequest, FetchStreamResponseOutput> {
    const { path, requestSerialize, responseDeserialize } = logService.FetchStream;
    return new TestStream<FetchStreamRequest, FetchStreamResponseOutput>(
      this.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize),
    );
  }

  shareStream(): TestStream<ShareStreamRequest, ShareStreamResponseOutput> {
    const { path, requestSerialize, responseDeserialize } = logService.ShareStream;
    return new TestStream<ShareStreamRequest, ShareStreamResponseOutput>(
      this.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize),
    );
  }
}

/** `write` and `end` are missing on server-streaming calls. */
type StreamCall<Request, Response> = ClientReadableStream<Response> & {
  write?(request: Request): boolean;
  end?(): void;
};

/** A stream whose messages are awaited one at a time. */
export class TestStream<Request, Response> {
  readonly call: StreamCall<Request, Response>;
  readonly #messages: AsyncIterator<Response>;

  constructor(call: StreamCall<Request, Response>) {
    this.call = call;
    this.#messages = call[Symbol.asyncIterator]() as AsyncIterator<Response>;
  }

  send(request: Request): void {
    this.call.write?.(request);
  }

  /** Returns undefined at the end of the stream. Rejects with the status of a failed one. */
  async next(): Promise<Response | undefined> {
    const { done, value } = await this.#messages.next();
    return done === true ? undefined : value;
  }

  cancel(): void {
    // The cancelled stream emits an error that needs a listener.
    this.call.on('error', () => undefined);
    this.call.cancel();
  }
}

/** Encodes one batch with these records, whose delays become headers. */
export const packed = (...records: readonly NewRecord[]): Buffer =>
  Buffer.from(
    packRecords(
      recordService.ProduceRecords.requestDeserialize(
        recordService.ProduceRecords.requestSerialize({ records: [...records] }),
      ).records,
      Date.now(),
    ),
  );

/** Encodes one batch with these values and null keys, like a producer. */
export function batchOf(
  values: readonly string[],
  options: BuildOptions & { timestampMs?: number } = {},
): Buffer {
  const builder = new BatchBuilder({ capacityBytes: 1024 });
  for (const value of values) builder.append(options.timestampMs ?? Date.now(), null, Buffer.from(value));
  return Buffer.from(builder.build(options));
}
