// A producer, a reader, a consumer and a worker that keep their streams open through a proxy.
import { deepStrictEqual } from 'node:assert';
import { queueService, recordService } from '@tidemark/grpc';
import type { ProxyClient } from './proxy-client.ts';

/** The longest interval, so that heartbeats do not hide a timeout of the proxy. */
const liveness = { heartbeatIntervalMs: 60_000 };

export class OpenStreams {
  readonly #client: ProxyClient;
  readonly #topic: string;
  readonly #producer;
  readonly #reader;
  readonly #consumer;
  readonly #worker;
  #count = 0;

  /** The topic must be empty. */
  constructor(client: ProxyClient, topic: string) {
    const start = { earliest: {} };
    this.#client = client;
    this.#topic = topic;
    this.#producer = client.open(recordService.ProduceRecordStream, { start: { topics: [topic], liveness } });
    this.#reader = client.open(recordService.ReadRecords, { topic, start, follow: true, liveness });
    this.#consumer = client.open(recordService.ConsumeRecords, {
      join: { group: topic, topics: [topic], start, liveness },
    });
    this.#worker = client.open(queueService.ProcessJobs, { start: { queue: `${topic}-jobs`, liveness } });
  }

  /** Passes one record and one job of this size through the streams. */
  async exchange(bytes: number): Promise<void> {
    const value = Buffer.alloc(bytes, ++this.#count);
    this.#producer.call.write({ write: { topic: this.#topic, records: [{ value }] } });
    deepStrictEqual((await this.#producer.next('result')).receipts[0]!.error, null);
    deepStrictEqual((await this.#reader.next('records')).records[0]!.value, value);
    const [record] = (await this.#consumer.next('records')).records;
    deepStrictEqual(record!.value, value);
    this.#consumer.call.write({ acknowledge: { deliveryIds: [record!.deliveryId] } });
    await this.#consumer.next('acknowledged');

    await this.#client.call(queueService.AddJobs, { queue: `${this.#topic}-jobs`, jobs: [{ data: value }] });
    const { data, deliveryId } = await this.#worker.next('job');
    deepStrictEqual(data, value);
    this.#worker.call.write({ update: { results: [{ deliveryId, completed: {} }] } });
    await this.#worker.next('confirmed');
  }

  close(): void {
    for (const { call } of [this.#producer, this.#reader, this.#consumer, this.#worker]) call.cancel();
  }
}
