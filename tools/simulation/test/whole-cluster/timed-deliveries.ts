// Steady traffic through the Node client and through plain gRPC, with the time from each send to its handler.
import { connect, type Tidemark } from '@tidemark/client';
import { decodeUtf8, encodeUtf8 } from '@tidemark/core';
import { queueService, recordService, type CallDefinition } from '@tidemark/grpc';
import { ResumingConsumer } from '../../src/clients/resuming-readers.ts';
import { ResumingWorker } from '../../src/clients/resuming-worker.ts';
import type { ClientFixture } from '../fixtures/client-fixture.ts';
import { write } from '../fixtures/plain-caller.ts';

const SEND_INTERVAL_MS = 400;
/** The examples have the same times. */
const liveness = { heartbeatIntervalMs: 1_000 };
const SILENCE_MS = 3 * liveness.heartbeatIntervalMs;

export class TimedDeliveries {
  readonly errors: string[] = [];
  readonly #fixture: ClientFixture;
  readonly #senders = new Map<string, (id: string) => Promise<unknown>>();
  readonly #open = new Map<string, { readonly kind: string; readonly sentMs: number }>();
  #longestMs: Record<string, number> = {};
  #count = 0;

  constructor(fixture: ClientFixture) {
    this.#fixture = fixture;
  }

  /** Sends for `forMs`, waits for the handlers, and returns the longest time of each kind of delivery. */
  async measure(forMs: number): Promise<Record<string, number>> {
    const fixture = this.#fixture;
    this.#longestMs = {};
    for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += SEND_INTERVAL_MS) {
      for (const [kind, send] of this.#senders) {
        const id = String(this.#count++);
        this.#open.set(id, { kind, sentMs: fixture.nowMs });
        send(id).catch((error: unknown) => this.errors.push(`${kind}: ${String(error)}`));
      }
      await fixture.pause(SEND_INTERVAL_MS);
    }
    const endMs = fixture.nowMs + 10_000;
    await fixture.until(() => this.#open.size === 0 || fixture.nowMs > endMs);
    for (const id of this.#open.keys()) this.#handled(id);
    return this.#longestMs;
  }

  /** Senders and handlers are separate processes, so the handlers learn nothing from failed writes. */
  addNodeClients(): void {
    const [sender, worker] = [this.#connect('sender'), this.#connect('worker')];
    const topic = (client: Tidemark, name: string) => client.topic<string>(name, { partitions: 2 });
    const queue = (client: Tidemark) => client.queue<string>('mails', { partitions: 2 });
    topic(worker, 'orders').process('billing', async ({ data, transaction }) => {
      this.#handled(data);
      await topic(worker, 'invoices').send(data, { transaction });
    });
    queue(worker).process(({ data }) => this.#handled(data), { concurrency: 5 });
    const [orders, mails] = [topic(sender, 'orders'), queue(sender)];
    this.#senders.set('record', (id) => orders.send(id, { key: id }));
    this.#senders.set('transaction', (id) =>
      sender.transaction((transaction) => orders.send(id, { transaction })),
    );
    this.#senders.set('job', (id) => mails.add(id));
    this.#senders.set('delayed job', (id) => mails.add(id, { delay: 100 }));
    this.#addCall('result', (id) => mails.add('', { id }).then(() => mails.wait(id)));
    this.#addCall('counts', () => mails.counts());
    this.#addCall('admin call', (id) =>
      this.#fixture.admin.groups.describe(`missing-${id}`).catch(() => undefined),
    );
  }

  /** The streams begin at `address`, and resume at `spare`, which also takes the writes. */
  async addStubs(name: string, address: string, spare: string): Promise<void> {
    const process = this.#fixture.process(`gateway-${name}`);
    const [topic, queue] = [`${name}-records`, `${name}-jobs`];
    await this.#fixture.admin.topics.create({ name: topic, partitions: 2 });
    const consumer = new ResumingConsumer(process, { group: name, topics: [topic], liveness }).open(address);
    consumer.onResponse = () => {
      for (const { value } of consumer.held) this.#handled(decodeUtf8(value!));
      consumer.acknowledge();
    };
    let workerHeardMs = process.clock.monotonicMs();
    const worker = new ResumingWorker(process, { queue, slots: 5, liveness }, ({ job }) => {
      workerHeardMs = process.clock.monotonicMs();
      if (!job) return;
      this.#handled(decodeUtf8(job.data));
      worker.finish(job);
    });
    worker.connect(address);
    const resumeSilent = (): void => {
      const nowMs = process.clock.monotonicMs();
      if (nowMs - consumer.heardMs > SILENCE_MS) consumer.open(spare);
      if (nowMs - workerHeardMs > SILENCE_MS) {
        workerHeardMs = nowMs;
        worker.connect(spare);
      }
      process.clock.setTimer(100, resumeSilent);
    };
    resumeSilent();
    const connection = process.options.transport!(spare);
    const call = <Request>(method: CallDefinition<Request, unknown>, request: NoInfer<Request>) =>
      connection.unary(method, request, { timeoutMs: 30_000 });
    this.#senders.set(`${name} record`, (id) => call(recordService.ProduceRecords, write(topic, id)));
    this.#senders.set(`${name} transaction`, (id) =>
      call(recordService.CommitTransaction, {
        writes: [write(topic, id)],
        sequence: { transactionalId: `writer-${id}`, number: 1 },
      }),
    );
    this.#senders.set(`${name} job`, (id) =>
      call(queueService.AddJobs, { queue, jobs: [{ data: encodeUtf8(id) }] }),
    );
  }

  #addCall(kind: string, call: (id: string) => Promise<unknown>): void {
    this.#senders.set(kind, (id) => call(id).then(() => this.#handled(id)));
  }

  #connect(name: string): Tidemark {
    const { brokers, clock, random, transport } = this.#fixture.process(name).options;
    return connect(brokers, {
      clock,
      random,
      transport,
      onError: (error) => this.errors.push(String(error)),
    });
  }

  #handled(id: string): void {
    const sent = this.#open.get(id);
    if (sent === undefined) return;
    this.#open.delete(id);
    const tookMs = Math.round(this.#fixture.nowMs - sent.sentMs);
    this.#longestMs[sent.kind] = Math.max(this.#longestMs[sent.kind] ?? 0, tookMs);
  }
}
