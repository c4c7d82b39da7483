// One process of the copy job: reads originals in a consumer group and writes two copies of each, together
// with its offsets, in a transaction. Some transactions are slow, and some are aborted. Like an application,
// it goes back to the committed offsets after an error. Some transactions are prepared: a database decides
// about them, and the process may end before or after that.

import {
  CommitFailed,
  Consumer,
  Producer,
  ProducerFenced,
  stringDeserializer,
  stringSerializer,
  type ConsumerRecord,
  type Transaction,
} from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';
import { type SimPrng } from '../ports/sim-prng.ts';
import { type ClientNetwork } from './client-network.ts';
import { ClientProcess } from './client-process.ts';
import { type CopyDatabase } from './copy-database.ts';
import { type GroupProtocolChoice, groupProtocolConfig } from './group-protocol.ts';
import {
  COPY_TARGET_TOPICS,
  copiedRecordValue,
  COPY_SOURCE_TOPIC,
  type CopyHistory,
} from './copy-history.ts';

const GROUP = 'copiers';
const POLL_MS = 200;
const AFTER_ERROR_MS = 50;

class PlannedAbort extends Error {}

export interface CopyWorkerOptions {
  readonly name: string;
  readonly transactionalId: string;
  /** See `CopyLoadOptions`. */
  readonly preparedOneIn: () => number;
  readonly database: CopyDatabase;
  readonly protocol: GroupProtocolChoice | undefined;
  /**
   * The process has ended by itself, because another one has taken over the transactional ID, or in the
   * middle of a prepared transaction.
   */
  readonly onEnded: () => void;
}

export class CopyWorker {
  readonly name: string;
  readonly #world: SimWorld;
  readonly #history: CopyHistory;
  readonly #prng: SimPrng;
  readonly #process: ClientProcess;
  readonly #consumer: Consumer<Uint8Array, string>;
  readonly #producer: Producer<string, string>;
  readonly #preparedOneIn: () => number;
  readonly #database: CopyDatabase;
  readonly #onEnded: () => void;
  #transactions = 0;
  #hasStopped = false;

  constructor(
    world: SimWorld,
    network: ClientNetwork,
    history: CopyHistory,
    { name, transactionalId, preparedOneIn, database, protocol, onEnded }: CopyWorkerOptions,
    prng: SimPrng,
  ) {
    this.name = name;
    this.#world = world;
    this.#history = history;
    this.#prng = prng;
    this.#preparedOneIn = preparedOneIn;
    this.#database = database;
    this.#onEnded = onEnded;
    this.#process = new ClientProcess(world, network, name, prng.fork('process'));
    this.#consumer = new Consumer<Uint8Array, string>({
      ...this.#process.options,
      valueDeserializer: stringDeserializer,
      config: {
        'group.id': GROUP,
        'client.rack': this.#process.rack,
        ...groupProtocolConfig(protocol, prng),
        'isolation.level': 'read_committed',
        'enable.auto.commit': false,
        'auto.offset.reset': 'earliest',
        'request.timeout.ms': 1_000,
        'max.poll.interval.ms': 5_000,
      },
    });
    this.#producer = new Producer<string, string>({
      ...this.#process.options,
      keySerializer: stringSerializer,
      valueSerializer: stringSerializer,
      // A worker that is still running can no longer commit after this.
      onPreparedTransaction: ({ token }) => database.decide(token, 'abort'),
      config: {
        'transactional.id': transactionalId,
        'transactional.id.prefix': 'copier-',
        'transaction.timeout.ms': 3_000,
        'linger.ms': 0,
        'request.timeout.ms': 1_000,
        'delivery.timeout.ms': 5_000,
        'max.block.ms': 3_000,
      },
    });
  }

  start(): void {
    this.#consumer.subscribe([COPY_SOURCE_TOPIC]);
    void this.#run();
  }

  /** Ends the process at once. Its transaction stays open. */
  kill(): void {
    this.#hasStopped = true;
    this.#process.kill();
  }

  async #run(): Promise<void> {
    while (!this.#hasStopped) {
      try {
        const records = await this.#consumer.poll({
          timeoutMs: POLL_MS,
          maxRecords: 1 + this.#prng.below(10),
        });
        if (records.length > 0) await this.#copy(records);
      } catch (error) {
        this.#world.clock.trace.note('copy error', this.name, String(error));
        if (error instanceof ProducerFenced) {
          this.#end();
          return;
        }
        this.#consumer.seekToCommitted();
        await this.#process.pause(AFTER_ERROR_MS);
      }
    }
  }

  async #copy(records: readonly ConsumerRecord<Uint8Array, string>[]): Promise<void> {
    const prng = this.#prng;
    const name = `${this.name}#${++this.#transactions}`;
    const copy = async (tx: Transaction<string, string>): Promise<void> => {
      for (const { partition, offset } of records) {
        for (const topic of COPY_TARGET_TOPICS)
          void tx.send({ topic, partition, value: copiedRecordValue(partition, offset, name) });
      }
      if (prng.chance(4)) await this.#process.pause(prng.below(300));
      await tx.sendOffsets(this.#consumer);
      if (prng.chance(6)) throw new PlannedAbort(name);
    };
    try {
      if (prng.chance(this.#preparedOneIn())) await this.#copyPrepared(name, copy);
      else {
        await this.#producer.transaction(copy);
        this.#history.commit(name);
      }
      this.#world.clock.trace.note('copied', name, records.length, this.#hasStopped);
    } catch (error) {
      if (isAborted(error)) this.#history.abort(name);
      throw error;
    }
  }

  async #copyPrepared(name: string, copy: (tx: Transaction<string, string>) => Promise<void>): Promise<void> {
    const prng = this.#prng;
    const prepared = await this.#producer.prepareTransaction(copy);
    if (prng.chance(6)) this.#end();
    // Often longer than `transaction.timeout.ms`.
    else if (prng.chance(3)) await this.#process.pause(2_000 + prng.below(2_500));
    if (this.#hasStopped) return;
    if (this.#database.decide(prepared.token, 'commit', name) === 'abort') {
      await prepared.abort();
      throw new PlannedAbort(name);
    }
    if (prng.chance(6)) this.#end();
    else await prepared.commit();
  }

  #end(): void {
    this.kill();
    this.#onEnded();
  }
}

/** Whether the transaction was certainly not committed. */
function isAborted(error: unknown): boolean {
  if (error instanceof PlannedAbort || error instanceof CommitFailed) return true;
  return error instanceof TidemarkError && error.error === 'TRANSACTION_ABORTABLE';
}
