// What a queue costs a process and a cluster of three brokers, beside other queues. Counts messages and
// lookups on simulated time.
import { expect } from 'chai';
import { connect, type Tidemark, type Worker } from '@tidemark/client';
import type { Transport } from '@tidemark/client/internal';
import { MetadataImage } from '@tidemark/controller';
import { ClientFixture } from '../fixtures/client-fixture.ts';

class Application {
  /** Connections, calls and messages in both directions by RPC, and topics in metadata. */
  counts: Record<string, number> = {};
  readonly tidemark: Tidemark;
  readonly errors: unknown[] = [];
  #queueCount = 0;

  constructor(fixture: ClientFixture) {
    const { brokers, clock, random, transport } = fixture.process('application').options;
    const onError = (error: unknown): void => void this.errors.push(error);
    this.tidemark = connect(brokers, { clock, random, transport: this.#counting(transport!), onError });
  }

  /** Resolves when the worker of a new queue has started a job. */
  async startQueue(): Promise<Worker> {
    const queue = this.tidemark.queue(`queue-${this.#queueCount++}`);
    await queue.add(1);
    return new Promise((resolve) => {
      const worker: Worker = queue.process(() => resolve(worker));
    });
  }

  startQueues(length: number): Promise<Worker[]> {
    return Promise.all(Array.from({ length }, () => this.startQueue()));
  }

  #count(name: string, count = 1): void {
    this.counts[name] = (this.counts[name] ?? 0) + count;
  }

  #counting(transport: Transport): Transport {
    const count = (path: string, message: unknown): void => {
      this.#count(path.split('/').at(-1)!);
      const { metadata = message } = message as { metadata?: unknown };
      if (path.endsWith('Metadata')) this.#count('topics', (metadata as { topics?: [] }).topics?.length ?? 0);
    };
    return (address) => {
      this.#count('connections');
      const connection = transport(address);
      return {
        address,
        close: () => connection.close(),
        unary: (method, request, options) => {
          count(method.path, request);
          return connection.unary(method, request, options);
        },
        stream: (method) => {
          const stream = connection.stream(method);
          const write = stream.write.bind(stream);
          stream.write = (message, taken) => {
            count(method.path, message);
            return write(message, taken);
          };
          stream.on('data', (message) => count(method.path, message));
          return stream;
        },
      };
    };
  }
}

/** How often brokers look up a topic or group in their metadata during the action. */
async function lookupsDuring(action: () => Promise<unknown>): Promise<number> {
  const methods = MetadataImage.prototype as unknown as Record<string, (key: string) => unknown>;
  const originals = ['boundTopics', 'groupConfigs', 'topicByName'].map(
    (name) => [name, methods[name]!] as const,
  );
  let lookups = 0;
  for (const [name, original] of originals) {
    methods[name] = function (key) {
      lookups += 1;
      return original.call(this, key);
    };
  }
  try {
    await action();
  } finally {
    for (const [name, original] of originals) methods[name] = original;
  }
  return lookups;
}

describe('the cost of a queue @extended', () => {
  it('does not grow with the number of queues, and is almost nothing while it is idle', () =>
    ClientFixture.run(async (fixture) => {
      const application = new Application(fixture);
      /** The least of several queues, so that periodic work does not count. */
      const costOfOne = async (): Promise<{ lookups: number; topics: number }> => {
        const least = { lookups: Infinity, topics: Infinity };
        for (let round = 0; round < 3; round++) {
          application.counts = {};
          least.lookups = Math.min(least.lookups, await lookupsDuring(() => application.startQueue()));
          least.topics = Math.min(least.topics, application.counts['topics']!);
        }
        return least;
      };
      await application.startQueues(3);
      await fixture.pause(1_000);
      const early = await costOfOne();
      await application.startQueues(40);
      await fixture.pause(1_000);
      const late = await costOfOne();
      expect(late.lookups).to.be.below(early.lookups * 1.5);
      expect(late.topics, 'in metadata requests and watches of the producer and the workers').to.be.at.most(
        6,
      );
      expect(application.counts).not.to.have.property('connections');

      await fixture.pause(11_000);
      application.counts = {};
      await fixture.pause(5_000);
      const heartbeats = application.counts['ShareGroupHeartbeatStream'];
      expect(heartbeats, 'for 49 queues, about 8 rounds with 3 brokers').to.be.within(2, 100);
      expect(['ShareGroupHeartbeatStream', 'ShareStream']).to.include.members(
        Object.keys(application.counts),
      );
      expect(application.errors).to.deep.equal([]);
    }));

  it('is shared by workers that close independently', () =>
    ClientFixture.run(async (fixture) => {
      const application = new Application(fixture);
      const [first, second] = await application.startQueues(2);
      // The producer begins to watch the list of brokers. If a first job has reached its leader before that
      // had opened the partition, the producer also polls the metadata for a while.
      await fixture.pause(12_000);
      await first!.close();
      await application.tidemark.queue('queue-1').add(2);
      await fixture.until(async () => {
        const { waiting, active } = await application.tidemark.queue('queue-1').counts();
        return waiting + active === 0;
      });
      expect((await fixture.admin.groups.describe('queue-0')).members).to.have.length(0);
      expect((await fixture.admin.groups.describe('queue-1')).members).to.have.length(1);
      await second!.close();
      application.counts = {};
      await fixture.pause(6_000);
      expect(application.counts).to.deep.equal({});
      await application.startQueue();
      expect(application.errors).to.deep.equal([]);
    }));
});

describe('a delayed job @extended', () => {
  it('is not early, and does not wait for a job that is due shortly after it', () =>
    ClientFixture.run(async (fixture) => {
      const { tidemark } = new Application(fixture);
      const queue = tidemark.queue<number>('jobs', { partitions: 1 });
      await queue.add(0, { delay: 1 });
      await fixture.until(async () => (await queue.counts()).waiting === 1);
      const wallMs = (): number => fixture.main.options.clock!.wallMs();
      const dueMs = [2_000, 2_010, 2_022].map((delayMs) => wallMs() + delayMs);
      await Promise.all(dueMs.map((atMs) => queue.add(atMs, { at: new Date(atMs) })));
      await fixture.pause(1_000);
      const committedMs: number[] = [];
      fixture.onCommitted((topic) => {
        if (topic === 'jobs') committedMs.push(wallMs());
      });
      await fixture.pause(2_000);
      expect(committedMs).to.have.length(3);
      for (const [at, atMs] of dueMs.entries()) expect(committedMs[at]! - atMs).to.be.within(0, 10);
    }));
});
