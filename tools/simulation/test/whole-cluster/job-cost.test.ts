// What one job costs a cluster of three brokers: messages of its clients, appends, syncs and bytes.
import { expect } from 'chai';
import { connect, type Queue } from '@tidemark/client';
import type { Transport } from '@tidemark/client/internal';
import type { ShareStreamResponseOutput } from '@tidemark/messages';
import { CHECKPOINT_AFTER } from '@tidemark/queue';
import { ClientFixture } from '../fixtures/client-fixture.ts';

const JOBS = 200;
const REQUESTS = 50;
/** As on a server, so few logs use no journal. Each append is then a write and a sync of its segment. */
const FEW_LOGS = {
  constants: {
    folder: { journal: { capacityBytes: 65_536, maxEntryBytes: 0, fewLogs: 8, writesBeforeCreation: 500 } },
  },
};

class Costs {
  /** On the streams of producers and workers. */
  sent = 0;
  received = 0;
  /** Of the batches that the worker has received. */
  batchBytes = 0;
  /** To the logs of the queue, of its events and of the share states, on all brokers. */
  writes = 0;
  syncs = 0;
  readonly queue: Queue<number>;

  constructor(fixture: ClientFixture) {
    const { brokers, clock, random, transport } = fixture.process('application').options;
    const options = { clock, random, transport: this.#counting(transport!) };
    this.queue = connect(brokers, options).queue<number>('jobs', { partitions: 1 });
    for (const host of fixture.hosts) {
      host.observeDisk(({ operation, path }, when) => {
        if (when !== 'before' || !/(jobs|jobs-job-events|__share_group_state)-\d+\/\d+\.log$/.test(path))
          return;
        if (operation === 'write') this.writes += 1;
        if (operation === 'sync') this.syncs += 1;
      });
    }
  }

  reset(): void {
    Object.assign(this, { sent: 0, received: 0, batchBytes: 0, writes: 0, syncs: 0 });
  }

  #receive({ results = [] }: Partial<ShareStreamResponseOutput>): void {
    this.received += 1;
    for (const { fetch } of results)
      for (const { batches } of fetch?.results ?? []) this.batchBytes += batches.length;
  }

  #counting(transport: Transport): Transport {
    return (address) => {
      const connection = transport(address);
      const open = connection.stream.bind(connection);
      connection.stream = (method) => {
        const stream = open(method);
        if (!/\/(Produce|Share)Stream$/.test(method.path)) return stream;
        const write = stream.write.bind(stream);
        stream.write = (message, taken) => {
          this.sent += 1;
          return write(message, taken);
        };
        const on = stream.on.bind(stream) as (event: string, listener: (value: unknown) => void) => unknown;
        stream.on = (event: string, listener: (value: never) => void) =>
          on(event, (value) => {
            if (event === 'data') this.#receive(value as Partial<ShareStreamResponseOutput>);
            listener(value as never);
          });
        return stream;
      };
      return connection;
    };
  }
}

describe('the cost of a job', () => {
  it('is two messages each way, and two writes and syncs on each broker, while jobs keep arriving @extended', () =>
    ClientFixture.run(async (fixture) => {
      const costs = new Costs(fixture);
      let onStart = (): void => undefined;
      costs.queue.process(() => onStart(), { concurrency: 10 });
      const run = (): Promise<unknown> =>
        Promise.all([new Promise<void>((resolve) => (onStart = resolve)), costs.queue.add(1)]);
      await run();
      costs.reset();
      for (let at = 0; at < JOBS; at++) await run();
      const { sent, received, writes, syncs } = costs;
      expect(Math.max(sent, received) / JOBS).to.be.within(2, 2.1);
      expect(Math.max(writes, syncs) / JOBS / 3).to.be.within(1.9, 2.1);
    }, FEW_LOGS));

  it('is three writes on each broker for a request, whose result does not wait for the next lock @extended', () =>
    ClientFixture.run(async (fixture) => {
      const costs = new Costs(fixture);
      costs.queue.process(({ data }) => data);
      await costs.queue.request(0);
      costs.reset();
      for (let at = 0; at < REQUESTS; at++) await costs.queue.request(at);
      expect(costs.writes / REQUESTS / 3).to.be.within(2.9, 3.2);
      // The response to a result travels with the next job.
      expect(costs.received / REQUESTS).to.be.below(2.5);
    }, FEW_LOGS));

  it('is no write, and one fetch in 30 s, while a worker is idle @extended', () =>
    ClientFixture.run(async (fixture) => {
      const costs = new Costs(fixture);
      let isDone = false;
      costs.queue.process(() => (isDone = true));
      await costs.queue.add(1);
      await fixture.until(() => isDone);
      await fixture.pause(CHECKPOINT_AFTER.ms + 1_000);
      costs.reset();
      await fixture.pause(60_000);
      expect(costs).to.include({ sent: 2, writes: 0 });
    }));

  for (const compression of ['none', 'gzip'] as const) {
    it(`does not include the jobs that were added with it, with compression ${compression} @extended`, () =>
      ClientFixture.run(async (fixture) => {
        const costs = new Costs(fixture);
        await costs.queue.add(0);
        await fixture.configureTopic('jobs', {
          'compression.type': compression === 'none' ? 'producer' : compression,
        });
        await Promise.all(Array.from({ length: 1_000 }, (_, at) => costs.queue.add(at + 1)));
        const started: number[] = [];
        costs.queue.process(async ({ data }) => {
          started.push(data);
          await fixture.pause(10);
        });
        await fixture.until(() => started.length >= 50);
        expect(started).to.deep.equal([...started.keys()]);
        expect(costs.batchBytes / started.length).to.be.within(61, 150);
      }));
  }
});
