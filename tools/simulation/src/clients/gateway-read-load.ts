// Two readers and two consumers that have nothing but the protos. They resume on a random broker when a
// stream ends or is silent, and at random times. The consumers finish records or messages in any order, and
// also pause, release, report attempts, time out, crash or leave. A third reader begins anew each time, so
// that it meets the end of the log in a read.

import { decodeUtf8, encodeUtf8 } from '@tidemark/core';
import { recordService } from '@tidemark/grpc';
import type { ReceivedRecordOutput, RecordPositionOutput } from '@tidemark/messages';
import { JOB_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import { CommittedReads } from '../cluster/checkers/committed-reads.ts';
import { ApplicationLoad, unless } from './application-load.ts';
import { ResumingConsumer, ResumingReader } from './resuming-readers.ts';

const TOPIC = `${JOB_TOPIC_PREFIX}gateway-records`;
const GROUP = 'gateway-consumers';
const READERS = ['gateway-reader-1', 'gateway-reader-2'];
const REPLAYER = 'gateway-replayer';
const CONSUMERS = ['gateway-consumer-1', 'gateway-consumer-2'];
const LIVENESS = { heartbeatIntervalMs: 500 };

type Location = Pick<RecordPositionOutput, 'offset' | 'partition'>;

const locate = ({ partition, offset }: Location): string => `${partition}:${offset}`;

export class GatewayReadLoad extends ApplicationLoad {
  readonly clients = [...READERS, ...CONSUMERS];
  /** These three have the values of records by their location. */
  readonly #stored = new Map<string, string>();
  readonly #read = READERS.map(() => new Map<string, string>());
  readonly #finished = new Map<string, string>();
  /** The keys are delivery IDs. */
  readonly #delivered = new Map<string, readonly Location[]>();
  /** The offset after the last stored acknowledgement, by partition. */
  readonly #acknowledged = new Map<number, number>();
  /** The highest attempt that was reported, by location. */
  readonly #attempts = new Map<string, number>();
  readonly #released = new WeakSet<ReceivedRecordOutput>();
  readonly #committedReads = new CommittedReads(this.world);

  start(): void {
    this.track(`the records in ${TOPIC}`, this.#run());
  }

  async #run(): Promise<void> {
    const process = this.process('gateway-operator');
    const admin = this.admin(process);
    const { partitions, pauseMs } = this.options;
    const topic = { name: TOPIC, partitions, configs: { 'retention.ms': '-1' } };
    await this.until(process, () => admin.topics.create(topic).catch(unless('TOPIC_ALREADY_EXISTS')));
    for (const [at, name] of READERS.entries()) void this.#keepReading(name, this.#read[at]!);
    void this.#keepReplaying();
    for (const name of CONSUMERS) void this.#keepConsuming(name);
    const connections = this.network.addresses.map(process.options.transport!);
    for (let sent = 0; !this.faultsStopped || this.#stored.size === 0;) {
      const values = Array.from({ length: 1 + this.prng.below(8) }, () => `${sent++}`);
      const records = values.map((value) => ({ value: encodeUtf8(value) }));
      const request = { topic: TOPIC, partition: this.prng.below(partitions), records };
      const { receipts } = await this.until(process, () =>
        this.prng.pick(connections).unary(recordService.ProduceRecords, request, { timeoutMs: 1_000 }),
      );
      for (const [at, receipt] of receipts.entries())
        if (receipt.offset >= 0) this.#stored.set(locate(receipt), values[at]!);
      await process.pause(this.prng.below(2 * pauseMs));
    }
    for (const [location, value] of this.#stored) {
      const received = [...this.#read, this.#finished];
      while (!received.every((each) => each.has(location))) await process.pause(200);
      if (received.some((each) => each.get(location) !== value))
        this.world.violations.report('record-misrouted', `the receipt of record ${value} names ${location}`);
    }
  }

  async #keepReading(name: string, read: Map<string, string>): Promise<void> {
    const reader = new ResumingReader(this.process(name), {
      topic: TOPIC,
      follow: true,
      liveness: LIVENESS,
    });
    const next = new Map<number, number>();
    reader.onResponse = ({ records }) => {
      for (const record of records?.records ?? []) {
        this.#checkDelivery(name, next, record);
        read.set(locate(record), decodeUtf8(record.value!));
      }
    };
    for (;;) {
      await this.#whileOpen(reader.open(this.prng.pick(this.network.addresses)));
      reader.cancel();
    }
  }

  async #keepReplaying(): Promise<void> {
    const process = this.process(REPLAYER);
    while (!this.faultsStopped) {
      const reader = new ResumingReader(process, { topic: TOPIC, follow: true });
      const next = new Map<number, number>();
      reader.onResponse = ({ records }) => {
        for (const record of records?.records ?? []) this.#checkDelivery(REPLAYER, next, record);
      };
      reader.open(this.prng.pick(this.network.addresses));
      await process.pause(100);
      reader.cancel();
    }
  }

  async #keepConsuming(name: string): Promise<void> {
    for (;;) {
      const process = this.process(name);
      const member = name === CONSUMERS[0] ? name : '';
      const join = { group: GROUP, topics: [TOPIC], member, resumeTimeoutMs: 2_000, liveness: LIVENESS };
      const consumer = new ResumingConsumer(process, { ...join, countAttempts: !this.prng.chance(4) });
      consumer.usesMessageIds = this.prng.chance(2);
      if (!consumer.usesMessageIds) consumer.hasBegun = () => this.prng.chance(4);
      do {
        consumer.cancel();
        this.#observe(consumer);
        await this.#whileOpen(consumer.open(this.prng.pick(this.network.addresses)));
      } while (!this.prng.chance(5));
      if (this.prng.chance(2)) {
        consumer.leave();
        await process.pause(100);
      }
      process.kill();
    }
  }

  /** Checks the consumer's next stream, and works on its records. */
  #observe(consumer: ResumingConsumer): void {
    const { violations } = this.world;
    const { name, clock } = consumer.process;
    const acknowledgedBefore = new Map(this.#acknowledged);
    const brought = new Set([...consumer.held, ...consumer.processed].map(locate));
    const next = new Map<number, number>();
    consumer.onReleased = (record) => {
      this.#released.add(record);
      brought.delete(locate(record));
      next.set(record.partition, Math.min(next.get(record.partition)!, record.offset));
    };
    consumer.onResponse = ({ assigned, revoked, records, acknowledged, lost }) => {
      for (const { partition, offset } of assigned?.positions ?? []) {
        next.set(partition, offset);
        if (offset < (acknowledgedBefore.get(partition) ?? 0))
          violations.report(
            'group-offset-lost',
            `${name} begins at ${partition}:${offset}, which was acknowledged`,
          );
      }
      if (revoked ?? lost) brought.clear();
      for (const id of acknowledged?.deliveryIds ?? [])
        for (const location of this.#delivered.get(id.join()) ?? []) this.#onAcknowledged(location);
      for (const record of records?.records ?? []) {
        this.#checkDelivery(name, next, record);
        if (record.usedAttempts > (this.#attempts.get(locate(record)) ?? 0))
          violations.report('record-misrouted', `${locate(record)} has got the attempts of another record`);
        if (brought.has(locate(record)))
          violations.report('duplicate', `${name} resumed with ${locate(record)}, and got it again`);
      }
      if (records && this.prng.chance(2)) {
        consumer.pause([{ topic: TOPIC, partition: records.records[0]!.partition }]);
        clock.after(this.prng.below(this.prng.pick([5, 300])), () => consumer.pause([]));
      }
      for (const part of records ? consumer.partsOf(records) : []) {
        this.#delivered.set(part.deliveryId.join(), part.records);
        // Some records take much longer than the ones after them.
        clock.after(this.prng.below(this.prng.chance(10) ? 400 : 30), () => {
          if (this.#released.has(part.records[0]!)) return;
          for (const record of part.records) this.#finished.set(locate(record), decodeUtf8(record.value!));
          if (!this.faultsStopped && this.prng.chance(10)) this.#reportAttempt(consumer, part.records[0]!);
          consumer.acknowledge([part]);
        });
      }
    };
  }

  #reportAttempt(consumer: ResumingConsumer, record: ReceivedRecordOutput): void {
    if (consumer.told('joined').at(-1)?.countsAttempts !== true) return;
    const attempt = record.usedAttempts + 1;
    const delay = { delayMs: this.prng.below(200) };
    const event = this.prng.pick([
      { begun: {} },
      { failed: delay },
      { postponed: delay },
      { timedOut: delay },
    ]);
    this.#attempts.set(locate(record), Math.max(attempt, this.#attempts.get(locate(record)) ?? 0));
    consumer.report({ deliveryId: record.deliveryId, attempt, ...event });
  }

  #onAcknowledged({ partition, offset }: Location): void {
    for (let at = this.#acknowledged.get(partition) ?? 0; at <= offset; at++) {
      if (!this.#finished.has(locate({ partition, offset: at })))
        this.world.violations.report(
          'input-skipped',
          `${GROUP} has passed the unfinished record ${partition}:${at}`,
        );
      this.#acknowledged.set(partition, at + 1);
    }
  }

  #checkDelivery(name: string, next: Map<number, number>, record: ReceivedRecordOutput): void {
    this.#committedReads.read(name, TOPIC, record.partition, record.offset);
    const expected = next.get(record.partition) ?? 0;
    next.set(record.partition, record.offset + 1);
    // A consumer does not get a record that it has acknowledged since it resumed.
    const isSkipped =
      CONSUMERS.includes(name) &&
      record.offset > expected &&
      this.#finished.has(locate({ ...record, offset: expected }));
    if (record.offset !== expected && !isSkipped)
      this.world.violations.report(
        'client-order',
        `${name} got ${locate(record)} instead of offset ${expected}`,
      );
  }

  async #whileOpen(client: ResumingConsumer | ResumingReader): Promise<void> {
    const { clock } = client.process;
    const endMs = clock.monotonicMs() + this.prng.below(this.options.workerMs);
    const isSilent = (): boolean => clock.monotonicMs() > client.heardMs + 3 * LIVENESS.heartbeatIntervalMs;
    do await client.process.pause(100);
    while (client.end === undefined && !isSilent() && (this.faultsStopped || clock.monotonicMs() < endMs));
  }
}
