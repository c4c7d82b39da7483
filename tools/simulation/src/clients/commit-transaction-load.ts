// A pipeline that has nothing but the protos. A writer stores numbers with `sequence`, and the members of a
// group copy them with `consumed`. Both topics must contain each number once, in the order of its key.

import { Consumer } from '@tidemark/client';
import { decodeUtf8, encodeUtf8, TidemarkError, type ErrorName } from '@tidemark/core';
import { recordService } from '@tidemark/grpc';
import type {
  CommitTransactionRequest,
  ConsumeRecordsRequest,
  ReceivedRecordOutput,
} from '@tidemark/messages';
import { JOB_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import { ApplicationLoad, CLIENT_CONFIG, unless } from './application-load.ts';
import type { ClientProcess } from './client-process.ts';

const INPUT = `${JOB_TOPIC_PREFIX}commits-input`;
const OUTPUT = `${JOB_TOPIC_PREFIX}commits-output`;
const WRITER = 'gateway-sequence';
const MEMBERS = ['gateway-step-1', 'gateway-step-2'] as const;
const KEYS = 4;
/** The errors after which a member resumes its stream. */
const ABORTED: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'FENCED_INSTANCE_ID',
  'FENCED_MEMBER_EPOCH',
  'INVALID_RECORD_STATE',
  'UNKNOWN_MEMBER_ID',
]);

const toRecord = (number: number) => ({
  key: encodeUtf8(`${number % KEYS}`),
  value: encodeUtf8(`${number}`),
});

export class CommitTransactionLoad extends ApplicationLoad {
  readonly clients = [WRITER, ...MEMBERS];

  start(): void {
    this.track(`the records in ${OUTPUT}`, this.#run());
  }

  async #run(): Promise<void> {
    const operator = this.process('commits-operator');
    const admin = this.admin(operator);
    for (const name of [INPUT, OUTPUT]) {
      const topic = { name, partitions: this.options.partitions, configs: { 'retention.ms': '-1' } };
      await this.until(operator, () => admin.topics.create(topic).catch(unless('TOPIC_ALREADY_EXISTS')));
    }
    for (const name of MEMBERS) void this.#runMember(name);
    const seen = new Set<string>();
    void this.#check(operator, seen);
    const count = await this.#write();
    while (seen.size < 2 * count) await operator.pause(200);
  }

  /** Returns the number of records. */
  async #write(): Promise<number> {
    const process = this.process(WRITER);
    let count = 0;
    for (let number = 1; number === 1 || !this.faultsStopped; number++) {
      const records = Array.from({ length: 1 + this.prng.below(6) }, () => toRecord(count++));
      const sequence = { transactionalId: WRITER, number };
      const error = await this.#commit(process, { writes: [{ topic: INPUT, records }], sequence });
      if (error !== undefined) this.#report(`transaction ${number} of the writer failed: ${error.message}`);
      await process.pause(this.prng.below(2 * this.options.pauseMs));
    }
    return count;
  }

  /** Without its token, a process replaces the previous one by its name. */
  async #runMember(name: string): Promise<void> {
    const supervisor = this.process(`${name}-supervisor`);
    for (let token: Uint8Array = new Uint8Array(); ;) {
      const process = this.process(name);
      token = await this.#copy(process, this.prng.chance(3) ? new Uint8Array() : token);
      // Some processes keep committing next to their successor.
      supervisor.clock.after(this.prng.chance(2) ? 0 : this.prng.below(2_000), () => process.kill());
      await supervisor.pause(this.prng.below(300));
    }
  }

  /** Copies the records of one stream, in batches of any size. Resolves with the last token. */
  #copy(process: ClientProcess, firstToken: Uint8Array): Promise<Uint8Array> {
    const stream = this.#connect(process).stream(recordService.ConsumeRecords);
    let received: ReceivedRecordOutput[] = [];
    let resumeToken = firstToken;
    let isCommitting = false;
    let isLeaving = false;
    const send = (request: ConsumeRecordsRequest): void => {
      if (!isLeaving) stream.write(request);
    };
    const release = (partitions: readonly number[]): void => {
      const released = received.filter(({ partition }) => partitions.includes(partition));
      received = received.filter(({ partition }) => !partitions.includes(partition));
      send({ release: { deliveryIds: released.map(({ deliveryId }) => deliveryId) } });
    };
    return new Promise((resolve) => {
      const end = (): void => resolve(resumeToken);
      const commitReceived = async (): Promise<void> => {
        isCommitting = true;
        while (received.length > 0) {
          const batch = received.splice(0, 1 + this.prng.below(20));
          const records = batch.map(({ value }) => toRecord(Number(decodeUtf8(value!))));
          const consumed = { resumeToken, deliveryIds: batch.map(({ deliveryId }) => deliveryId) };
          // The notes of attempts are commits too, which must not undo a transaction.
          if (this.prng.chance(2))
            send({ attempt: { deliveryId: batch[0]!.deliveryId, attempt: 1, begun: {} } });
          // A careless client loses a batch, which its next transaction must not skip.
          const isLost = !this.faultsStopped && received.length > 0 && this.prng.chance(8);
          const error = isLost
            ? undefined
            : await this.#commit(process, { writes: [{ topic: OUTPUT, records }], consumed });
          if (error !== undefined && !ABORTED.has(error.error))
            this.#report(`a copy failed: ${error.message}`);
          if (isLost || error !== undefined) end();
        }
        isCommitting = false;
      };
      stream.on('error', end);
      stream.on('end', end);
      stream.on('data', ({ joined, records, recalled }) => {
        if (recalled) release(recalled.partitions.map(({ partition }) => partition));
        if (records && !this.faultsStopped && this.prng.chance(4)) {
          send({ pause: { partitions: [{ topic: INPUT, partition: records.records[0]!.partition }] } });
          process.clock.after(this.prng.below(100), () => send({ pause: {} }));
        }
        resumeToken = joined?.resumeToken ?? resumeToken;
        received.push(...(records?.records ?? []));
        if (!isCommitting) void commitReceived();
      });
      const join = { group: 'gateway-steps', topics: [INPUT], member: process.name, countAttempts: true };
      stream.write({ join: { ...join, resumeToken } });
      process.clock.after(this.prng.below(4 * this.options.workerMs), () => {
        if (this.faultsStopped) return;
        isLeaving = true;
        if (this.prng.chance(2)) end();
        else stream.end();
      });
    });
  }

  /** Repeats the call through random brokers. Returns its final error. */
  async #commit(
    process: ClientProcess,
    request: CommitTransactionRequest,
  ): Promise<TidemarkError | undefined> {
    const attempt = (timeoutMs: number) => {
      const connection = this.#connect(process);
      return connection
        .unary(recordService.CommitTransaction, request, { timeoutMs })
        .finally(() => connection.close());
    };
    // A proxy or a frozen broker can run an attempt at the same time, or after later transactions.
    if (!this.faultsStopped && this.prng.chance(4)) {
      const delayMs = this.prng.below(this.prng.pick([20, 1_000]));
      process.clock.after(delayMs, () => void attempt(2_000).catch((error: unknown) => this.note(error)));
    }
    return this.until(process, async () => {
      try {
        await attempt(!this.faultsStopped && this.prng.chance(5) ? 1 + this.prng.below(100) : 4_000);
        return undefined;
      } catch (error) {
        if (error instanceof TidemarkError && !error.retriable) return error;
        throw error;
      }
    });
  }

  async #check(process: ClientProcess, seen: Set<string>): Promise<void> {
    const consumer = new Consumer({
      ...process.options,
      config: { ...CLIENT_CONFIG, 'isolation.level': 'read_committed', 'auto.offset.reset': 'earliest' },
    });
    await this.until(process, () => consumer.assignAll([INPUT, OUTPUT]));
    for (;;) {
      for (const { topic, value } of await this.until(process, () => consumer.poll({ timeoutMs: 200 }))) {
        const number = Number(decodeUtf8(value!));
        if (seen.has(`${topic} ${number}`)) this.#report(`${topic} has record ${number} twice`);
        if (number >= KEYS && !seen.has(`${topic} ${number - KEYS}`))
          this.#report(`${topic} has record ${number} before record ${number - KEYS}`);
        seen.add(`${topic} ${number}`);
      }
    }
  }

  #connect({ options }: ClientProcess) {
    return options.transport!(this.prng.pick(this.network.addresses));
  }

  #report(text: string): void {
    this.world.violations.report('commit-not-once', text);
  }
}
