// Records that are delivered later: a producer mixes them with others, also in transactions, and cancels and
// moves some. An auditor reads the topic.

import { Consumer, Producer, stringDeserializer, stringSerializer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { SCHEDULE_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';
import { type SimPrng } from '../ports/sim-prng.ts';
import { type ClientNetwork } from './client-network.ts';
import { ClientProcess } from './client-process.ts';
import { RECURRING_PREFIX, RecurringLoad } from './recurring-load.ts';
import { ScheduleHistory } from './schedule-history.ts';
import { TopicChanges } from './topic-changes.ts';

export interface ScheduleLoadOptions {
  readonly partitions: number;
  /** Average time between two records in milliseconds. */
  readonly pauseMs: number;
  readonly maxDelayMs: number;
  /** `linger.ms`. Above 0, batches contain records with and without a schedule. */
  readonly lingerMs: number;
  /** One in this number of records is written in a transaction, and half of these are aborted. 0: none. */
  readonly transactionOneIn: number;
  /** Whether retention removes records as soon as the auditor has read past them. Default: false. */
  readonly hasRetention?: boolean | undefined;
  /** How many scheduled records can wait for a partition. Undefined: the default. */
  readonly maxWaiting?: number | undefined;
  /** Whether the topic also has a recurring record. Default: false. */
  readonly hasRecurring?: boolean | undefined;
}

const TOPIC = `${SCHEDULE_TOPIC_PREFIX}all`;
const WRITER = 'later-writer';
const AUDITOR = 'later-auditor';
const AFTER_ERROR_MS = 50;
/** Well below the time from the start of a broker to its first retention check. */
const HOLD_MS = 50;
const CONFIG = { 'request.timeout.ms': 1_000, 'delivery.timeout.ms': 5_000, 'max.block.ms': 3_000 };

export class ScheduleLoad {
  readonly #world: SimWorld;
  readonly #network: ClientNetwork;
  readonly #options: ScheduleLoadOptions;
  readonly #prng: SimPrng;
  readonly #history: ScheduleHistory;
  readonly #topics: TopicChanges;
  readonly #process: ClientProcess;
  readonly #admin: Admin;
  readonly #producer: Producer<Uint8Array, string>;
  readonly #transactional: Producer<Uint8Array, string>;
  readonly #recurring: RecurringLoad;
  /** The offset after the last record that the auditor has read, by partition. */
  readonly #audited = new Map<number, number>();
  /** The brokers that keep records for the auditor. */
  readonly #holding = new WeakSet<object>();
  #written = 0;
  #underWay = 0;
  #isTransacting = false;
  #faultsStopped = false;
  #isLastAcknowledged = false;

  constructor(world: SimWorld, network: ClientNetwork, options: ScheduleLoadOptions, prng: SimPrng) {
    this.#world = world;
    this.#network = network;
    this.#options = options;
    this.#prng = prng;
    this.#history = new ScheduleHistory(world);
    this.#recurring = new RecurringLoad(world);
    this.#topics = new TopicChanges(world, network, [TOPIC], options.partitions, prng.fork('topics'));
    this.#process = new ClientProcess(world, network, WRITER, prng.fork('writer'));
    const config = { ...CONFIG, 'linger.ms': options.lingerMs };
    const shared = { ...this.#process.options, valueSerializer: stringSerializer };
    this.#producer = new Producer<Uint8Array, string>({ ...shared, config });
    this.#transactional = new Producer<Uint8Array, string>({
      ...shared,
      config: { ...config, 'transactional.id': WRITER, 'transaction.timeout.ms': 3_000 },
    });
    this.#admin = new Admin({
      ...this.#process.options,
      config: { 'request.timeout.ms': 1_000, 'default.api.timeout.ms': 3_000 },
    });
  }

  /** The names of the client processes. */
  get clients(): readonly string[] {
    return [WRITER, AUDITOR];
  }

  start(): void {
    void this.#topics.createAll();
    this.#next();
    void this.#audit();
    if (this.#options.hasRetention === true) this.#holdUnread();
    if (this.#options.hasRecurring !== true) return;
    void this.#recurring.run(
      this.#admin,
      TOPIC,
      this.#process,
      this.#prng.fork('recurring'),
      () => this.#faultsStopped,
    );
  }

  stopFaults(): void {
    this.#faultsStopped = true;
    void this.#topics.settle(false);
    void this.#finish();
  }

  get missing(): string | undefined {
    if (!this.#topics.isSettled) return `the topic of scheduled records (${this.#topics.underWay})`;
    if (!this.#isLastAcknowledged || this.#underWay > 0) return `an acknowledgement for ${TOPIC}`;
    return this.#history.missing;
  }

  check(): void {
    const { acknowledged, delivered, cancelled } = this.#history;
    this.#world.clock.trace.note('scheduled', acknowledged, delivered, cancelled);
    this.#recurring.check();
  }

  /**
   * The auditor must see every delivery. It passes over scheduled records, so that only their own holder
   * keeps them.
   */
  #holdUnread(): void {
    for (const { node } of this.#world.hosts) {
      const floors = node?.replicas?.floors;
      if (floors === undefined || this.#holding.has(floors)) continue;
      this.#holding.add(floors);
      floors.add({
        name: 'records that the auditor has not read',
        neededFrom: ({ topic, index }) => (topic === TOPIC ? (this.#audited.get(index) ?? 0) : Infinity),
      });
    }
    this.#world.clock.after(HOLD_MS, () => this.#holdUnread());
  }

  #next(): void {
    const prng = this.#prng;
    this.#process.clock.after((prng.below(2_000) * this.#options.pauseMs) / 1_000, () => {
      if (this.#faultsStopped) return;
      const { transactionOneIn } = this.#options;
      if (transactionOneIn > 0 && prng.chance(transactionOneIn)) void this.#transact(prng.chance(2));
      else void this.#write();
      this.#next();
    });
  }

  async #finish(): Promise<void> {
    for (let partition = 0; partition < this.#options.partitions; partition++) {
      while (!(await this.#write(partition))) await this.#process.pause(100);
    }
    this.#isLastAcknowledged = true;
  }

  /** Returns whether the record was acknowledged. */
  async #write(partition?: number): Promise<boolean> {
    const prng = this.#prng;
    const delayMs = prng.chance(3) ? undefined : prng.below(this.#options.maxDelayMs);
    const isCancelled = prng.chance(6);
    const isMoved = prng.chance(6);
    const value = this.#history.begin(++this.#written, delayMs);
    this.#underWay++;
    try {
      const receipt = await this.#producer.send({ topic: TOPIC, value, partition, delayMs });
      this.#history.acknowledge(value, receipt);
      this.#world.work.records++;
      this.#world.work.batches++;
      if (delayMs === undefined) return true;
      // After a repeated batch, the offset can be unknown.
      if (receipt.offset >= 0 && isMoved) await this.#move(value, receipt);
      if (receipt.offset >= 0 && isCancelled) await this.#cancel(value, receipt);
      return true;
    } catch (error) {
      this.#world.clock.trace.note('not scheduled', value, String(error));
      return false;
    } finally {
      this.#underWay--;
    }
  }

  async #transact(isAborted: boolean): Promise<void> {
    if (this.#isTransacting) return;
    this.#isTransacting = true;
    this.#underWay++;
    const delays = [undefined, this.#prng.below(this.#options.maxDelayMs)];
    const values = delays.map((delayMs) => this.#history.begin(++this.#written, delayMs));
    try {
      const receipts = await this.#transactional.transaction(async (transaction) => {
        const sent = await Promise.all(
          values.map((value, at) => transaction.send({ topic: TOPIC, value, delayMs: delays[at] })),
        );
        if (isAborted) throw new Error('aborted');
        return sent;
      });
      receipts.forEach((receipt, at) => this.#history.acknowledge(values[at]!, receipt));
    } catch (error) {
      const why = String(error);
      this.#world.clock.trace.note('transaction not scheduled', values.join(), why);
      if (why === 'Error: aborted') for (const value of values) this.#history.abort(value);
    } finally {
      this.#isTransacting = false;
      this.#underWay--;
    }
  }

  async #cancel(value: string, position: { partition: number; offset: number }): Promise<void> {
    const { partition, offset } = position;
    try {
      const outcome = await this.#admin.schedules.cancel({ topic: TOPIC, partition, offset });
      this.#history.cancel(value, outcome);
    } catch (error) {
      this.#history.mayBeCancelled(value);
      this.#world.clock.trace.note('not cancelled', value, String(error));
    }
  }

  async #move(value: string, position: { partition: number; offset: number }): Promise<void> {
    const { partition, offset } = position;
    const deliverAtMs = this.#world.clock.wallMs() + this.#prng.below(this.#options.maxDelayMs);
    this.#history.move(value);
    try {
      await this.#admin.schedules.reschedule({ topic: TOPIC, partition, offset }, deliverAtMs);
    } catch (error) {
      this.#world.clock.trace.note('not moved', value, String(error));
    }
  }

  async #audit(): Promise<void> {
    const process = new ClientProcess(this.#world, this.#network, AUDITOR, this.#prng.fork(AUDITOR));
    const consumer = new Consumer<Uint8Array, string>({
      ...process.options,
      valueDeserializer: stringDeserializer,
      config: {
        'isolation.level': 'read_committed',
        'client.rack': process.rack,
        'auto.offset.reset': 'earliest',
        'request.timeout.ms': 1_000,
      },
    });
    let isReading = false;
    for (;;) {
      try {
        if (!isReading) await consumer.assignAll([TOPIC]);
        isReading = true;
        for (const { partition, offset, timestampMs, value } of await consumer.poll({ timeoutMs: 200 })) {
          this.#audited.set(partition, offset + 1);
          if (value?.startsWith(RECURRING_PREFIX) === true) this.#recurring.read(offset, timestampMs);
          else this.#history.read(value ?? '', partition, offset, timestampMs);
        }
      } catch (error) {
        this.#world.clock.trace.note('audit error', String(error));
        await process.pause(AFTER_ERROR_MS);
      }
    }
  }
}
