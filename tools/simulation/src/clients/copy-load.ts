// A copy job with transactions: workers that are killed, restarted, and replaced while they still run. A
// reader with `read_committed` reports the copies to the history.

import { Consumer, stringDeserializer } from '@tidemark/client';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';
import { type SimPrng } from '../ports/sim-prng.ts';
import { type ClientNetwork } from './client-network.ts';
import { ClientProcess } from './client-process.ts';
import { CopyDatabase } from './copy-database.ts';
import { COPY_TARGET_TOPICS, CopyHistory, COPY_SOURCE_TOPIC } from './copy-history.ts';
import { CopyWorker } from './copy-worker.ts';
import { type GroupProtocolChoice } from './group-protocol.ts';
import { InterruptedCommits } from './interrupted-commits.ts';
import { TopicChanges } from './topic-changes.ts';
import { TopicWriter } from './topic-writer.ts';

export interface CopyLoadOptions {
  readonly workers: number;
  readonly partitions: number;
  /** Average time between two originals in milliseconds. */
  readonly pauseMs: number;
  /** Time between two restarts of workers in milliseconds. */
  readonly changePauseMs: number;
  /**
   * One in this number of transactions is prepared, and a database decides about it. 0, or undefined in older
   * saved runs: none.
   */
  readonly preparedOneIn?: number;
  /**
   * In one in this number of commits, the coordinator and the worker crash. Undefined, also in older saved
   * runs: in none.
   */
  readonly interruptedOneIn?: number | undefined;
  /** The protocol of the workers' group. Undefined, also in older saved runs: classic. */
  readonly protocol?: GroupProtocolChoice | undefined;
}

const AUDITOR = 'copy-auditor';
const AFTER_ERROR_MS = 50;
/** After the end of all faults. */
const LAST_PREPARED_MS = 5_000;

const transactionalIdOf = (at: number): string => `copier-${at + 1}`;

export class CopyLoad {
  readonly #world: SimWorld;
  readonly #network: ClientNetwork;
  readonly #options: CopyLoadOptions;
  readonly #prng: SimPrng;
  readonly #history: CopyHistory;
  readonly #database: CopyDatabase;
  readonly #topics: TopicChanges;
  readonly #writer: TopicWriter;
  /** The running processes of each transactional ID. */
  readonly #workers: readonly Set<CopyWorker>[];
  readonly #interruptions: InterruptedCommits | undefined;
  #starts = 0;
  #faultsStopped = false;
  #canPrepare = true;

  constructor(world: SimWorld, network: ClientNetwork, options: CopyLoadOptions, prng: SimPrng) {
    this.#world = world;
    this.#network = network;
    this.#options = options;
    this.#prng = prng;
    this.#history = new CopyHistory(world.violations.report);
    this.#database = new CopyDatabase(this.#history);
    const topics = [COPY_SOURCE_TOPIC, ...COPY_TARGET_TOPICS];
    this.#topics = new TopicChanges(world, network, topics, options.partitions, prng.fork('topics'));
    this.#writer = new TopicWriter(world, network, this.#history, COPY_SOURCE_TOPIC, prng.fork('writer'));
    this.#workers = Array.from({ length: options.workers }, () => new Set());
    if (options.interruptedOneIn === undefined) return;
    const replaceProducer = (transactionalId: string): void =>
      this.#replace(this.#workers.findIndex((_, at) => transactionalIdOf(at) === transactionalId));
    this.#interruptions = new InterruptedCommits(
      world,
      { oneIn: options.interruptedOneIn, replaceProducer },
      prng.fork('interruptions'),
    );
    network.observers.push(this.#interruptions);
  }

  /** The names of the client processes. */
  get clients(): readonly string[] {
    const workers = this.#workers.flatMap((running) => [...running].map(({ name }) => name));
    return [...workers, this.#writer.name, AUDITOR];
  }

  start(): void {
    void this.#topics.createAll();
    this.#writer.start(this.#options.pauseMs);
    this.#workers.forEach((_, at) => this.#start(at));
    void this.#audit();
    this.#change();
  }

  stopFaults(): void {
    this.#faultsStopped = true;
    this.#interruptions?.stop();
    // Later pauses and ends of processes in prepared transactions would delay the last copies for too long.
    this.#world.clock.after(LAST_PREPARED_MS, () => (this.#canPrepare = false));
    void this.#topics.settle(false);
    // The last stable offset of every partition must move once more.
    this.#writer.finish(Array.from({ length: this.#options.partitions }, (_, partition) => partition));
  }

  get missing(): string | undefined {
    if (!this.#topics.isSettled) return `the topics of the copy job (${this.#topics.underWay})`;
    if (!this.#writer.isDone)
      return `an acknowledgement for ${COPY_SOURCE_TOPIC} (${this.#writer.lastFailure})`;
    return this.#history.missing;
  }

  check(): void {
    const { committed, aborted, copies } = this.#history;
    this.#world.clock.trace.note('copies', committed, aborted, copies);
  }

  #start(at: number): void {
    const start = ++this.#starts;
    const running = this.#workers[at]!;
    const options = {
      name: `copier-${at + 1}.${start}`,
      transactionalId: transactionalIdOf(at),
      preparedOneIn: () => (this.#canPrepare ? (this.#options.preparedOneIn ?? 0) : 0),
      database: this.#database,
      protocol: this.#options.protocol,
      onEnded: () => {
        running.delete(worker);
        if (running.size === 0) this.#start(at);
      },
    };
    const prng = this.#prng.fork(`start ${start}`);
    const worker: CopyWorker = new CopyWorker(this.#world, this.#network, this.#history, options, prng);
    running.add(worker);
    worker.start();
  }

  /**
   * Restarts a worker. One in three old processes continues, as if its supervisor had only lost the
   * connection to it.
   */
  #change(): void {
    const prng = this.#prng;
    this.#world.clock.after((prng.below(2_000) * this.#options.changePauseMs) / 1_000, () => {
      if (this.#faultsStopped) return;
      const at = prng.below(this.#workers.length);
      if (prng.chance(3)) this.#start(at);
      else this.#replace(at);
      this.#change();
    });
  }

  #replace(at: number): void {
    const running = this.#workers[at];
    // Other jobs of the run have transactions, too.
    if (running === undefined) return;
    for (const worker of running) worker.kill();
    running.clear();
    this.#start(at);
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
        if (!isReading) await consumer.assignAll(COPY_TARGET_TOPICS);
        isReading = true;
        for (const { topic, partition, offset, value } of await consumer.poll({ timeoutMs: 200 })) {
          this.#history.read(topic, partition, offset, value ?? '');
        }
      } catch (error) {
        this.#world.clock.trace.note('audit error', String(error));
        await process.pause(AFTER_ERROR_MS);
      }
    }
  }
}
