// Greedy clients that want far more memory than the brokers have, and a small client beside them. The greedy
// ones flood a topic, open readers, and stop reading.
//
// Once the faults have ended, the small client must make progress although the greedy ones continue, and so
// must a reader with the identity of a greedy one. Then all of them leave, and their accounts must disappear.

import { logService, recordService, type CallDefinition } from '@tidemark/grpc';
import { JOB_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import { ApplicationLoad, unless } from './application-load.ts';
import type { ClientProcess } from './client-process.ts';
import { checkAccountsEnd } from './memory-checks.ts';

const BULK = `${JOB_TOPIC_PREFIX}memory-bulk`;
const LARGE = `${JOB_TOPIC_PREFIX}memory-large`;
const SMALL = `${JOB_TOPIC_PREFIX}memory-small`;
const GREEDY = ['gateway-greedy-1', 'gateway-greedy-2'];
const SMALL_CLIENT = 'gateway-small';
const VALUE = new Uint8Array(20_000);
const BULK_RECORDS = 8;
/** It exceeds the reservation of a fetch, and two of them exceed the share of all fetches. */
const LARGE_VALUE = new Uint8Array(140_000);
/** The number of additional stalled readers that fill one client's part of the share, or all of it. */
const STALLED_READERS = { part: 2, whole: 24 };
/** How long the small client may need to write a record and read it, in ms. */
const SMALL_MS = 4_000;
/** Several rounds in which a broker ends readers that have stopped reading, in ms. */
const STALLED_MS = 18_000;

export class MemoryLoad extends ApplicationLoad {
  readonly clients = [...GREEDY, SMALL_CLIENT];

  start(): void {
    this.track('the clients that compete for memory', this.#run());
  }

  async #run(): Promise<void> {
    const operator = this.process('memory-operator');
    const admin = this.admin(operator);
    for (const name of [BULK, LARGE, SMALL]) {
      const topic = { name, partitions: 1, configs: { 'retention.ms': '-1' } };
      await this.until(operator, () => admin.topics.create(topic).catch(unless('TOPIC_ALREADY_EXISTS')));
    }
    const small = this.process(SMALL_CLIENT);
    const address = (): string => this.prng.pick(this.network.addresses);
    for (let count = 0; count < BULK_RECORDS; count++)
      await this.until(small, () => this.#write(small, address(), BULK, VALUE));
    while (!this.faultsStopped) {
      const greedy = this.#flood(this.prng.pick(GREEDY), address());
      await operator.pause(this.prng.below(this.options.workerMs));
      greedy.kill();
    }

    const target = address();
    await this.until(small, () => this.#write(small, target, LARGE, LARGE_VALUE));
    const fetchers = GREEDY.map((name) => this.#stalledProcess(name));
    for (const fetcher of fetchers)
      for (const each of this.network.addresses) open(fetcher, each, logService.FetchStream, fetchOf(LARGE));
    await operator.pause(500);
    for (const fetcher of fetchers) fetcher.kill();

    await this.until(small, () => this.#writeAndRead(small, target));
    const greedy = GREEDY.map((name) => this.#flood(name, target));
    await operator.pause(500);
    await this.#expectWithin(SMALL_MS, small, () => this.#writeAndRead(small, target));
    greedy[1]!.kill();
    const stall = (count: number): Promise<void> => {
      for (let at = 0; at < count; at++) open(greedy[0]!, target, recordService.ReadRecords, readOf(BULK));
      return operator.pause(1_000);
    };
    await stall(STALLED_READERS.part);
    const sibling = this.process(GREEDY[0]!);
    await this.#expectWithin(STALLED_MS, sibling, () => this.#read(sibling, target, BULK));
    await stall(STALLED_READERS.whole);
    await this.#expectWithin(SMALL_MS, small, () => this.#read(small, target, BULK));

    for (const process of [...greedy, small, sibling]) process.kill();
    await checkAccountsEnd(this.world, operator, this.clients);
  }

  /** Starts a process that writes more than fits, and reads without taking any response. */
  #flood(name: string, address: string): ClientProcess {
    const process = this.#stalledProcess(name);
    const write = { write: { topic: BULK, records: [{ value: VALUE }] } };
    const requests = [{ start: { topics: [BULK] } }, write, write, write, write];
    open(process, address, recordService.ReadRecords, readOf(BULK));
    open(process, address, logService.FetchStream, fetchOf(BULK));
    open(process, address, recordService.ProduceRecordStream, ...requests);
    return process;
  }

  #stalledProcess(name: string): ClientProcess {
    const process = this.process(name);
    this.network.stopReading(process.clock);
    return process;
  }

  async #write({ options }: ClientProcess, address: string, topic: string, value: Uint8Array): Promise<void> {
    const connection = options.transport!(address);
    await connection
      .unary(recordService.ProduceRecords, { topic, records: [{ value }] }, { timeoutMs: 1_000 })
      .finally(() => connection.close());
  }

  /** Resolves when the first records have arrived. */
  #read({ options }: ClientProcess, address: string, topic: string): Promise<void> {
    const connection = options.transport!(address);
    const stream = connection.stream(recordService.ReadRecords);
    stream.write(readOf(topic));
    return new Promise<void>((resolve, reject) => {
      stream.on('data', ({ records }) => records && resolve());
      stream.on('error', reject);
    }).finally(() => connection.close());
  }

  async #writeAndRead(process: ClientProcess, address: string): Promise<void> {
    await this.#write(process, address, SMALL, new Uint8Array(3_000));
    await this.#read(process, address, SMALL);
  }

  async #expectWithin(ms: number, process: ClientProcess, attempt: () => Promise<void>): Promise<void> {
    const timer = process.clock.setTimer(ms, () =>
      this.world.violations.report('starved-client', `${process.name} has made no progress for ${ms} ms`),
    );
    await this.until(process, attempt);
    timer.cancel();
  }
}

const readOf = (topic: string) => ({ topic, start: { earliest: {} }, follow: true });
const fetchOf = (topic: string) => ({ add: [{ topic }], creditBytes: 2 ** 30 });

/** Opens a stream that lasts until the process is killed. */
function open<Request>(
  { options }: ClientProcess,
  address: string,
  method: CallDefinition<Request, unknown>,
  ...requests: NoInfer<Request>[]
): void {
  const stream = options.transport!(address).stream(method);
  for (const request of requests) stream.write(request);
}
