// The topic `orders` on simulated time, with clients of ReadRecords and ConsumeRecords.
import { Producer } from '@tidemark/client';
import type { ConsumeJoin, ReadRecordsRequest } from '@tidemark/messages';
import {
  ClientFixture,
  ResumingConsumer,
  ResumingReader,
  type FixtureOptions,
} from '@tidemark/simulation/fixtures';

export const topic = 'orders';
export const group = 'billing';
export const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at}`);

export class ReadingScenario {
  readonly fixture: ClientFixture;
  readonly brokers: readonly [string, string, string];
  readonly #producer: Producer;
  #clientCount = 0;

  constructor(fixture: ClientFixture) {
    this.fixture = fixture;
    this.brokers = fixture.network.addresses as [string, string, string];
    this.#producer = new Producer({ ...fixture.main.options, config: { 'compression.type': 'gzip' } });
  }

  async send(values: readonly string[], partition = 0): Promise<void> {
    await Promise.all(values.map((value) => this.#producer.send({ topic, partition, value })));
  }

  read(request: ReadRecordsRequest = {}): ResumingReader {
    return new ResumingReader(this.#process(), { topic, ...request }).open(this.brokers[0], request);
  }

  /** Resolves when the stream has ended. */
  async readAll(request: ReadRecordsRequest = {}): Promise<ResumingReader> {
    const reader = this.read(request);
    await this.until(() => reader.end);
    return reader;
  }

  consume(join: ConsumeJoin = {}, address = this.brokers[0]): ResumingConsumer {
    return new ResumingConsumer(this.#process(), { group, topics: [topic], ...join }).open(address);
  }

  /** Resolves when the consumer has `count` records. */
  async holding(count: number, join: ConsumeJoin = {}): Promise<ResumingConsumer> {
    const consumer = this.consume(join);
    await this.until(() => consumer.held.length >= count);
    return consumer;
  }

  async committed(): Promise<number | undefined> {
    return (await this.fixture.admin.groups.listOffsets(group)).find(({ partition }) => partition === 0)
      ?.offset;
  }

  until(isTrue: () => unknown): Promise<void> {
    return this.fixture.until(isTrue);
  }

  #process() {
    return this.fixture.process(`gateway-client-${this.#clientCount++}`);
  }
}

/** The replicas of a partition, by what the first broker is for it. Clients connect to that broker. */
export const PLACEMENTS = { leader: [1, 2, 3], follower: [2, 3, 1], outsider: [2, 3] } as const;

/** The same for partitions of one topic, which must have equally many replicas. */
export const MIXED_PLACEMENTS = [
  [1, 2],
  [2, 1],
  [2, 3],
] as const;

/** `partitions` is their number, or the replicas of each. */
export const withTopic =
  (
    partitions: number | readonly (readonly number[])[],
    test: (scenario: ReadingScenario) => Promise<void>,
    options: FixtureOptions = {},
  ) =>
  (): Promise<void> =>
    ClientFixture.run(
      async (fixture) => {
        const layout = typeof partitions === 'number' ? { partitions } : { assignments: partitions };
        await fixture.admin.topics.create({ name: topic, ...layout });
        await test(new ReadingScenario(fixture));
      },
      { segmentBytes: 1_000_000, maxEvents: 300_000, ...options },
    );
