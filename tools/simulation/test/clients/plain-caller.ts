// A named user of the public API on simulated time, who follows no rules unless the test does.
import { encodeUtf8, TidemarkError } from '@tidemark/core';
import { errorFromStatus, recordService, type CallDefinition } from '@tidemark/grpc';
import type { ConsumeJoin, ReadRecordsRequest, TopicRecords } from '@tidemark/messages';
import type { ClientProcess } from '../../src/clients/client-process.ts';
import { ResumingConsumer, ResumingReader } from '../../src/clients/resuming-readers.ts';
import type { SimListener } from '../../src/clients/sim-listener.ts';
import { ClientFixture, type FixtureOptions } from './client-fixture.ts';

export const write = (topic: string, ...values: string[]): TopicRecords => ({
  topic,
  records: values.map((value) => ({ key: encodeUtf8(value), value: encodeUtf8(value) })),
});

/** A broker has none before its first client. */
export const contextsOf = ({ hosts }: ClientFixture): SimListener['context'][] =>
  hosts.flatMap(({ node }) => (node?.serving?.clients as SimListener | undefined)?.context ?? []);

/** Lists the shares in which memory is still charged for streams and their data, or waited for. */
export const memoryInUse = (fixture: ClientFixture): string[] =>
  contextsOf(fixture)
    .flatMap(({ memoryShares: { data, readers } }) => [readers, ...Object.values(data)])
    .flatMap(({ heap, buffers }) => [heap, buffers])
    .filter(({ usedBytes, waiters }) => usedBytes !== 0 || waiters.size > 0)
    .map(({ share, kind, usedBytes }) => `${usedBytes} bytes of ${kind} for ${share.name}`);

/**
 * Takes all but `freeBytes` of a share of the first broker, for a call that cannot be ended. Returns the
 * release.
 */
export function fillShare(fixture: ClientFixture, use: 'read' | 'write', freeBytes = 0): () => void {
  const { memory, memoryShares } = contextsOf(fixture)[0]!;
  const share = memoryShares.data[use];
  const account = memory.open('others', { shares: [share] });
  account.tryCharge(0, share.buffers.maxBytes - share.buffers.usedBytes - freeBytes);
  return () => account.close();
}

export class PlainCaller {
  readonly fixture: ClientFixture;
  readonly process: ClientProcess;
  readonly address: string;

  constructor(fixture: ClientFixture, name = 'gateway-ann') {
    this.fixture = fixture;
    this.process = fixture.process(name);
    this.address = fixture.network.addresses[0]!;
  }

  /** Resolves with `OK` or the name of the error. */
  call<Request>(
    method: CallDefinition<Request, unknown>,
    request: NoInfer<Request>,
    timeoutMs = 30_000,
  ): Promise<string> {
    return this.process.options.transport!(this.address)
      .unary(method, request, { timeoutMs })
      .then(
        () => 'OK',
        (error: unknown) => TidemarkError.wrap(error).error,
      );
  }

  /** `end` becomes `OK` or the name of the error. */
  open<Request, Response>(method: CallDefinition<Request, Response>, ...requests: NoInfer<Request>[]) {
    const stream = this.process.options.transport!(this.address).stream(method);
    const opened = { stream, responses: [] as Response[], end: undefined as string | undefined };
    stream.on('data', (response) => opened.responses.push(response));
    stream.on('error', (cause) => (opened.end = errorFromStatus(cause, this.address).error));
    stream.on('end', () => (opened.end ??= 'OK'));
    for (const request of requests) stream.write(request);
    return opened;
  }

  produce(topic: string, ...values: string[]): Promise<string> {
    return this.call(recordService.ProduceRecords, write(topic, ...values));
  }

  /** Resolves when the reader has caught up or ended. */
  async read(request: ReadRecordsRequest): Promise<ResumingReader> {
    const reader = new ResumingReader(this.process, request).open(this.address, request);
    await this.fixture.until(() => reader.end ?? reader.told('caughtUp').length);
    return reader;
  }

  /** Resolves when the consumer has `count` records or has ended. */
  async consume(count: number, join: ConsumeJoin = {}): Promise<ResumingConsumer> {
    const consumer = new ResumingConsumer(this.process, { group: 'step', topics: ['in'], ...join });
    consumer.open(this.address, join);
    await this.fixture.until(() => consumer.end ?? consumer.held.length >= count);
    return consumer;
  }

  /** Acknowledges the oldest `count` records of the consumer in a transaction. */
  async commit({ token, held }: ResumingConsumer, count: number, ...writes: TopicRecords[]): Promise<string> {
    const deliveryIds = held.slice(0, count).map(({ deliveryId }) => deliveryId);
    const outcome = await this.call(recordService.CommitTransaction, {
      writes,
      consumed: { resumeToken: token, deliveryIds },
    });
    await this.fixture.pause(100);
    return outcome;
  }
}

/** The cluster has the topics `in` and `out`, with one partition each. */
export function callerScenario(
  title: string,
  body: (ann: PlainCaller, fixture: ClientFixture) => Promise<void>,
  options: FixtureOptions = {},
): void {
  const run = async (fixture: ClientFixture): Promise<void> => {
    for (const name of ['in', 'out']) await fixture.admin.topics.create({ name, partitions: 1 });
    await body(new PlainCaller(fixture), fixture);
  };
  it(title, () => ClientFixture.run(run, { segmentBytes: 1_000_000, maxEvents: 2_000_000, ...options }));
}
