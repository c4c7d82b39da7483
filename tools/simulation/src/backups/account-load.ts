// An application that keeps its state in a compacted topic. It updates and deletes keys, also in transactions
// that it commits, aborts or prepares. It reads and checks the whole state when it starts, and again when it
// stops.

import { Consumer, Producer } from '@tidemark/client';
import { decodeUtf8 } from '@tidemark/core';
import { ApplicationLoad, CLIENT_CONFIG } from '../clients/application-load.ts';
import { AccountHistory, cellName, TRANSACTIONAL, type Change, type Table } from './account-history.ts';
import { ACCOUNTS, JOURNAL, READER_CONFIG } from './backup-options.ts';
import type { StoredBackup } from './stored-backup.ts';

const ABORTED = 'aborted';
const END_KEY = 'end';
const PRODUCER_CONFIG = {
  ...CLIENT_CONFIG,
  'linger.ms': 0,
  'delivery.timeout.ms': 3_000,
  'max.block.ms': 3_000,
};

export class AccountLoad extends ApplicationLoad {
  readonly clients = ['accounts'];
  readonly #history = new AccountHistory();
  readonly #process = this.process('accounts');
  readonly #plain = new Producer({ ...this.#process.options, config: PRODUCER_CONFIG });
  /**
   * The prepared transactions that the application has decided to commit. Its database outlives the cluster.
   */
  #committedTokens = new Set<string>();
  #transactional: Producer | undefined;

  restored(source: AccountLoad, backup: StoredBackup): void {
    this.#history.restored(source.#history, backup);
    this.#committedTokens = source.#committedTokens;
  }

  start(): void {
    this.track('the accounts', this.#run());
  }

  async #run(): Promise<void> {
    this.#history.beginWith(await this.#readAndCheck());
    await Promise.all([
      this.#write('plain', [ACCOUNTS], (changes) => this.#update(changes)),
      this.#write(TRANSACTIONAL, [ACCOUNTS, JOURNAL], (changes) => this.#transfer(changes)),
    ]);
    await this.#readAndCheck();
  }

  /** The range of keys moves on, so that no later change hides the loss of an old value or tombstone. */
  async #write(
    prefix: string,
    topics: readonly string[],
    apply: (changes: readonly Change[]) => Promise<void>,
  ): Promise<void> {
    const { partitions, pauseMs } = this.options;
    for (let count = 0; !this.faultsStopped; count++) {
      const number = Math.floor(count / 4) + this.prng.below(4);
      const value = this.prng.chance(3) ? null : `${this.world.clock.wallMs()}`;
      const change = { partition: number % partitions, key: `${prefix}-${number}`, value };
      await apply(topics.map((topic) => ({ ...change, topic }))).catch((error: unknown) => this.note(error));
      await this.#process.pause(1 + this.prng.below(2 * pauseMs));
    }
  }

  async #update(changes: readonly Change[]): Promise<void> {
    this.#history.changes.push(...changes);
    await send(this.#plain, changes);
    this.#acknowledge(changes);
  }

  #transfer(changes: readonly Change[]): Promise<void> {
    const [isAborted, isPrepared] = [this.prng.chance(4), this.prng.chance(3)];
    const linger = () => this.#process.pause(this.prng.below(this.prng.pick([10, 300])));
    const written = isAborted ? changes.map((each) => ({ ...each, value: each.value && ABORTED })) : changes;
    if (!isAborted) this.#history.changes.push(...changes);
    return this.#withProducer(async (producer) => {
      if (!isPrepared) {
        await producer.transaction(async (transaction) => {
          await send(transaction, written);
          await linger();
          if (isAborted) throw new Error(ABORTED);
        });
        this.#acknowledge(changes);
        return;
      }
      const prepared = await producer.prepareTransaction((transaction) => send(transaction, written));
      if (this.#committedTokens.has(prepared.token))
        this.world.violations.report(
          'generated-id-reused',
          `two transactions have the token ${prepared.token}`,
        );
      if (!isAborted) {
        this.#committedTokens.add(prepared.token);
        this.#acknowledge(changes);
      }
      await linger();
      await (isAborted ? prepared.abort() : prepared.commit());
    });
  }

  /** After an error, the next call starts another producer, which ends the transaction of this one. */
  async #withProducer(work: (producer: Producer) => Promise<void>): Promise<void> {
    const producer = (this.#transactional ??= new Producer({
      ...this.#process.options,
      onPreparedTransaction: ({ token }) => (this.#committedTokens.has(token) ? 'commit' : 'abort'),
      config: { ...PRODUCER_CONFIG, 'transactional.id': 'accountant', 'transaction.timeout.ms': 3_000 },
    }));
    try {
      await work(producer);
    } catch (error) {
      if ((error as Error).message === ABORTED) return;
      this.#transactional = undefined;
      await producer.close({ timeoutMs: 0 });
      throw error;
    }
  }

  #acknowledge(changes: readonly Change[]): void {
    for (const change of changes) change.acknowledgedMs = this.world.clock.wallMs();
    this.world.work.records += changes.length;
  }

  async #readAndCheck(): Promise<Table> {
    const read = () => this.until(this.#process, () => this.#read());
    const first = await read();
    // A reader that takes longer than `delete.retention.ms` can see a value and miss its tombstone. The value
    // is gone by then, so a second reader does not see it.
    const table = this.#history.check(first) === undefined ? first : await read();
    const broken = this.#history.check(table);
    if (broken !== undefined) this.world.violations.report(...broken);
    return table;
  }

  /** Commits a last record to each partition and reads up to it, so all earlier transactions must end. */
  async #read(): Promise<Table> {
    const end = { key: END_KEY, value: `${this.world.clock.wallMs()}` };
    const ends = [ACCOUNTS, JOURNAL].flatMap((topic) =>
      Array.from({ length: this.options.partitions }, (_, partition) => ({ ...end, topic, partition })),
    );
    await this.#withProducer((producer) => producer.transaction((transaction) => send(transaction, ends)));
    const consumer = new Consumer({ ...this.#process.options, config: READER_CONFIG });
    const table = new Map<string, string | null>();
    try {
      await consumer.assignAll([ACCOUNTS, JOURNAL]);
      for (let left = ends.length; left > 0;) {
        for (const record of await consumer.poll({ timeoutMs: 1_000 })) {
          const [key, value] = [decodeUtf8(record.key!), record.value && decodeUtf8(record.value)];
          if (value === ABORTED)
            this.world.violations.report(
              'aborted-record-visible',
              `${key} at ${record.offset} of ${record.topic}`,
            );
          if (key !== END_KEY) table.set(cellName(record.topic, key), value);
          else if (value === end.value) left--;
        }
      }
      return table;
    } finally {
      await consumer.close();
    }
  }
}

async function send(sender: Pick<Producer, 'send'>, changes: readonly Change[]): Promise<void> {
  await Promise.all(
    changes.map(async (change) => {
      const { topic, partition, key, value } = change;
      change.offset = (await sender.send({ topic, partition, key, value })).offset;
    }),
  );
}
