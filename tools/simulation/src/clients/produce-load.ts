// Producers that have nothing but the protos, and send their records again through random brokers. Each
// confirmed record must be stored once, where its receipt says, and after the earlier records of its
// producer.

import { Consumer, stringDeserializer } from '@tidemark/client';
import { encodeUtf8 } from '@tidemark/core';
import { recordService } from '@tidemark/grpc';
import type { NewRecord, RecordReceiptOutput } from '@tidemark/messages';
import { JOB_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import type { CheckerName } from '../cluster/checkers/violations.ts';
import { ApplicationLoad, CLIENT_CONFIG, unless } from './application-load.ts';
import type { ClientProcess } from './client-process.ts';
import { ResumingProducer } from './resuming-producer.ts';

const STREAMED = `${JOB_TOPIC_PREFIX}gateway-streamed`;
const CALLED = `${JOB_TOPIC_PREFIX}gateway-called`;
const KEYS = 5;
const WINDOW_MS = 600_000;
const CONFIGS = { 'retention.ms': '-1', 'record.id.window.ms': `${WINDOW_MS}` };

/** The receipts by the values of their records. A value is the name of its producer and a number. */
type Confirmed = Map<string, RecordReceiptOutput>;

export class ProduceLoad extends ApplicationLoad {
  readonly clients = ['gateway-streamer', 'gateway-caller'];
  /** A new leader measures the window of IDs with wall clocks, which some faults move by a day. */
  #hasClockJumped = false;

  start(): void {
    void this.#watchClocks();
    this.track(
      `the records in ${STREAMED}`,
      this.#run(STREAMED, (confirmed) => this.#stream(confirmed)),
    );
    this.track(
      `the records in ${CALLED}`,
      this.#run(CALLED, (confirmed) => {
        const process = this.process('gateway-caller');
        return Promise.all([true, false].map((hasIds) => this.#call(process, hasIds, confirmed)));
      }),
    );
  }

  async #watchClocks(): Promise<void> {
    const process = this.process('clock watcher');
    const { clock, hosts } = this.world;
    while (!this.faultsStopped && !this.#hasClockJumped) {
      this.#hasClockJumped = hosts.some((host) => Math.abs(host.wallMs() - clock.wallMs()) > WINDOW_MS);
      await process.pause(50);
    }
  }

  async #run(name: string, produce: (confirmed: Confirmed) => Promise<unknown>): Promise<void> {
    const operator = this.process(`operator of ${name}`);
    const admin = this.admin(operator);
    const { partitions, workerMs } = this.options;
    await this.until(operator, () =>
      admin.topics.create({ name, partitions, configs: CONFIGS }).catch(unless('TOPIC_ALREADY_EXISTS')),
    );
    const confirmed: Confirmed = new Map();
    const producing = produce(confirmed);
    if (name === STREAMED) {
      await operator.pause(this.prng.below(workerMs));
      await this.until(operator, () =>
        admin.topics
          .createPartitions({ name, totalCount: partitions + 1 })
          .catch(unless('INVALID_PARTITIONS')),
      );
    }
    await producing;
    await this.#verify(operator, name, confirmed);
  }

  async #stream(confirmed: Confirmed): Promise<void> {
    const process = this.process('gateway-streamer');
    const producer = new ResumingProducer(process, { topics: [STREAMED] });
    let sent = 0;
    let connections = 0;
    let isDone = false;
    const connect = (): void => {
      const own = ++connections;
      const leave = (): void => {
        if (own === connections && !isDone) connect();
      };
      process.clock.after(200 + this.prng.below(this.options.workerMs), leave);
      void producer.connect(this.prng.pick(this.network.addresses)).then((error) => {
        if (own === connections && error?.retriable === false)
          this.#report('client-refused', `a stream ended with ${error.message}`);
        process.clock.after(50, leave);
      });
    };
    connect();
    while (sent === 0 || !this.faultsStopped) {
      for (let burst = this.prng.below(4); burst >= 0 && producer.unanswered.length < 30; burst--) {
        const records = Array.from({ length: 1 + this.prng.below(3) }, () =>
          this.#record(`stream ${sent++}`),
        );
        producer.write({ topic: STREAMED, records });
      }
      // The old broker then writes at the same time as the new one.
      if (this.prng.chance(20)) connect();
      await process.pause(this.prng.below(2 * this.options.pauseMs));
    }
    while (producer.unanswered.length > 0) await process.pause(100);
    isDone = true;
    process.kill();
    producer.receipts.forEach((receipt, number) => confirmed.set(`stream ${number}`, receipt));
  }

  /** A call without an ID is not repeated, but the retries of its broker must not duplicate it either. */
  async #call(process: ClientProcess, hasIds: boolean, confirmed: Confirmed): Promise<void> {
    for (let number = 0; number === 0 || !this.faultsStopped; number++) {
      const value = `${hasIds ? 'repeated' : 'single'} ${number}`;
      // Without a key, only the ID takes a repeated record to the partition of the first one.
      const record = hasIds && number % 2 === 0 ? { value: encodeUtf8(value) } : this.#record(value);
      const request = { topic: CALLED, records: [{ ...record, id: hasIds ? value : '' }] };
      const attempt = async (): Promise<void> => {
        const connection = process.options.transport!(this.prng.pick(this.network.addresses));
        const timeoutMs = this.prng.chance(5) ? 1 + this.prng.below(30) : 2_000;
        const { receipts } = await connection
          .unary(recordService.ProduceRecords, request, { timeoutMs })
          .finally(() => connection.close());
        if (!confirmed.has(value)) confirmed.set(value, receipts[0]!);
      };
      await (hasIds ? this.until(process, attempt) : attempt().catch((error: unknown) => this.note(error)));
      // Faults rarely lose only the response, so the caller sometimes acts as if they had.
      if (hasIds && number % 3 === 0) await this.until(process, attempt);
      await process.pause(this.prng.below(2 * this.options.pauseMs));
    }
  }

  #record(value: string): NewRecord {
    const key = this.prng.below(KEYS + 1);
    return { value: encodeUtf8(value), ...(key < KEYS && { key: encodeUtf8(`${key}`) }) };
  }

  /** A lost record keeps this task from ending, which the simulation reports. */
  async #verify(process: ClientProcess, topic: string, confirmed: Confirmed): Promise<void> {
    const config = { ...CLIENT_CONFIG, 'auto.offset.reset': 'earliest' } as const;
    const consumer = new Consumer({ ...process.options, config, valueDeserializer: stringDeserializer });
    const count = this.options.partitions + (topic === STREAMED ? 1 : 0);
    consumer.assign(Array.from({ length: count }, (_, partition) => ({ topic, partition })));
    const seen = new Set<string>();
    const lastNumbers = new Map<string, number>();
    for (let missing = confirmed.size; ;) {
      const records = await this.until(process, () => consumer.poll({ timeoutMs: 500 }));
      if (records.length === 0 && missing <= 0) break;
      for (const { value, partition, offset } of records) {
        if (this.#hasClockJumped && value!.startsWith('repeated')) {
          if (!seen.has(value!)) missing -= 1;
          seen.add(value!);
          continue;
        }
        const subject = `"${value}" at ${topic}-${partition}:${offset}`;
        if (seen.has(value!)) this.#report('duplicate', `${subject} is a second copy`);
        seen.add(value!);
        const receipt = confirmed.get(value!);
        if (receipt === undefined) continue;
        missing -= 1;
        if (
          receipt.error !== null ||
          receipt.partition !== partition ||
          ![-1, offset].includes(receipt.offset)
        ) {
          this.#report('record-misrouted', `${subject} has the receipt ${JSON.stringify(receipt)}`);
        }
        const [producer, number] = value!.split(' ');
        const key = `${producer} ${partition}`;
        if (Number(number) < (lastNumbers.get(key) ?? 0))
          this.#report('client-order', `${subject} was overtaken`);
        lastNumbers.set(key, Number(number));
      }
    }
    process.kill();
  }

  #report(checker: CheckerName, what: string): void {
    this.world.violations.report(checker, what);
  }
}
