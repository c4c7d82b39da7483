// Applications that have nothing but the protos. Each stream and call goes to a random broker, whose gateway does the work. Consumers and workers
// finish records in any order, and are killed or close their streams while they have some.

import type { CallStream, Connection } from '@tidemark/client/internal';
import { decodeUtf8, encodeUtf8 } from '@tidemark/core';
import { queueService, recordService, throwFromDetail, type CallDefinition } from '@tidemark/grpc';
import { JOB_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import { ApplicationLoad, unless } from './application-load.ts';
import type { ClientProcess } from './client-process.ts';

const TOPIC = `${JOB_TOPIC_PREFIX}gateway-records`;
const QUEUE = `${JOB_TOPIC_PREFIX}gateway-queue`;
const GROUPS = ['gateway-consumers', 'gateway-sharers'] as const;
const KEYS = 3;
const CALL = { timeoutMs: 4_000 };
/** Faults and crashes must not use up the attempts of a job. */
const ATTEMPTS = 100;
const LOCK = { 'share.record.lock.duration.ms': '1000' };
/** Windows are measured with wall clocks, which faults set forward by hours. */
const WINDOW_MS = 3_650 * 86_400_000;

/** Sets up a stream of a new process. `send` does nothing after the stream has ended. */
type Session<Request, Response> = (
  send: (request: Request) => void,
  process: ClientProcess,
) => (response: Response) => void;

const numberOf = (bytes: Uint8Array | undefined): number => Number(decodeUtf8(bytes!));

export class GatewayLoad extends ApplicationLoad {
  readonly clients = ['gateway-producer', 'gateway-adder', 'gateway-worker', ...GROUPS];
  /** The number of each record with a receipt, by `partition:offset`. */
  readonly #stored = new Map<string, number>();
  #sent = 0;

  start(): void {
    this.track(`the records in ${TOPIC}`, this.#runRecords());
    this.track(`the jobs in ${QUEUE}`, this.#runJobs());
  }

  async #runRecords(): Promise<void> {
    const operator = this.process('gateway-operator');
    const admin = this.admin(operator);
    const topic = { name: TOPIC, partitions: this.options.partitions, configs: { 'retention.ms': '-1' } };
    const configs = {
      ...LOCK,
      'share.auto.offset.reset': 'earliest',
      'share.delivery.count.limit': `${ATTEMPTS}`,
    };
    await this.until(operator, () => admin.topics.create(topic).catch(unless('TOPIC_ALREADY_EXISTS')));
    await this.until(operator, () =>
      admin.configs.alter({ resource: { type: 'group', name: GROUPS[1] }, changes: configs }),
    );
    const finished = GROUPS.map((group) => this.#consume(group));
    this.#produce();
    while (!this.faultsStopped || this.#stored.size === 0) await operator.pause(200);
    const expected = [...this.#stored];
    await this.until(operator, () => {
      for (const [location] of expected)
        if (finished.some((each) => !each.has(location))) throw new Error(`unfinished: ${location}`);
      return Promise.resolve();
    });
    for (const [location, number] of expected) {
      if (finished.some((each) => each.get(location) !== number))
        this.world.violations.report('record-misrouted', `the receipt of record ${number} names ${location}`);
    }
  }

  #produce(): void {
    void this.#keepOpen('gateway-producer', recordService.ProduceRecordStream, (send, process) => {
      const unanswered: number[][] = [];
      const write = (): void => {
        if (this.faultsStopped && this.#stored.size > 0) return;
        const numbers = Array.from({ length: 1 + this.prng.below(3) }, () => this.#sent++);
        const records = numbers.map((each) => ({
          key: encodeUtf8(`${each % KEYS}`),
          value: encodeUtf8(`${each}`),
        }));
        unanswered.push(numbers);
        send({ write: { topic: TOPIC, records } });
        process.clock.after(this.prng.below(2 * this.options.pauseMs), write);
      };
      send({ start: { topics: [TOPIC] } });
      write();
      return ({ result }) => {
        if (result == null) return;
        const numbers = unanswered.shift()!;
        result.receipts.forEach(({ error, partition, offset }, at) => {
          if (error === null) this.#stored.set(`${partition}:${offset}`, numbers[at]!);
        });
      };
    });
  }

  /** Returns the records that a member has finished, like `#stored`. */
  #consume(group: (typeof GROUPS)[number]): ReadonlyMap<string, number> {
    const finished = new Map<string, number>();
    void this.#keepOpen(group, recordService.ConsumeRecords, (send, process) => {
      send({ join: { group, topics: [TOPIC], shared: group === GROUPS[1], maxUnacknowledged: 20 } });
      return ({ records }) => {
        for (const { id, partition, offset, value } of records) {
          process.clock.after(this.#workMs(), () => {
            finished.set(`${partition}:${offset}`, numberOf(value));
            send({ acknowledge: { ids: [id] } });
          });
        }
      };
    });
    return finished;
  }

  /** A job is repeated until it is acknowledged, so the jobs of a key are stored in the order of their numbers. */
  async #runJobs(): Promise<void> {
    const process = this.process('gateway-adder');
    const admin = this.admin(process);
    const { partitions, pauseMs } = this.options;
    const options = { partitions, attempts: ATTEMPTS, backoff: 0, deduplicationWindow: WINDOW_MS };
    await this.until(process, () => admin.queues.create(QUEUE, options).catch(unless('DUPLICATE_RESOURCE')));
    await this.until(process, () =>
      admin.configs.alter({ resource: { type: 'group', name: QUEUE }, changes: LOCK }),
    );
    const completed = this.#work();
    let added = 0;
    for (; added === 0 || !this.faultsStopped; added++) {
      const jobs = [{ id: `${added}`, key: `${added % KEYS}`, data: encodeUtf8(`${added}`) }];
      await this.#call(process, queueService.AddJobs, { queue: QUEUE, jobs, timeoutMs: 2_000 });
      await process.pause(this.prng.below(2 * pauseMs));
    }
    for (let unfinished = 1; unfinished > 0;) {
      await process.pause(200);
      const counts = await this.#call(process, queueService.GetJobCounts, { queue: QUEUE });
      unfinished = added - completed.size + counts.waiting + counts.active + counts.retrying + counts.dead;
    }
  }

  /** Returns the numbers of the jobs that a worker has completed. */
  #work(): ReadonlySet<number> {
    const completed = new Set<number>();
    void this.#keepOpen('gateway-worker', queueService.ProcessJobs, (send, process) => {
      send({ start: { queue: QUEUE }, slots: KEYS });
      return ({ job }) => {
        if (job === null) return;
        const number = numberOf(job.data);
        if (number >= KEYS && !completed.has(number - KEYS))
          this.world.violations.report('key-order', `job ${number} of ${QUEUE} was started before its turn`);
        process.clock.after(this.#workMs(), () => {
          const outcome = this.prng.chance(5)
            ? this.prng.pick(['JOB_OUTCOME_FAILED', 'JOB_OUTCOME_RELEASED'] as const)
            : 'JOB_OUTCOME_COMPLETED';
          if (outcome === 'JOB_OUTCOME_COMPLETED') completed.add(number);
          send({ results: [{ deliveryId: job.deliveryId, outcome }] });
        });
      };
    });
    return completed;
  }

  /** Runs one process after the other, each with one stream. It ends with its stream, or earlier while there are faults. */
  async #keepOpen<Request, Response>(
    name: string,
    method: CallDefinition<Request, Response>,
    session: Session<Request, Response>,
  ): Promise<void> {
    const supervisor = this.process(`${name}-supervisor`);
    for (;;) {
      const process = this.process(name);
      const stream: CallStream<Request, Response> = this.#connect(process).stream(method);
      let isOpen = true;
      const send = (request: Request): void => {
        if (isOpen) stream.write(request);
      };
      await new Promise<void>((resolve) => {
        stream.on('error', () => resolve());
        stream.on('end', resolve);
        stream.on('data', session(send, process));
        process.clock.after(this.prng.below(2 * this.options.workerMs), () => {
          if (this.faultsStopped) return;
          isOpen = false;
          if (this.prng.chance(2)) resolve();
          else stream.end();
        });
      });
      process.kill();
      await supervisor.pause(100);
    }
  }

  /** Repeats the call until its response has no error. */
  #call<Request, Response extends { readonly error: Parameters<typeof throwFromDetail>[0] }>(
    process: ClientProcess,
    method: CallDefinition<Request, Response>,
    request: Request,
  ): Promise<Response> {
    return this.until(process, async () => {
      const connection = this.#connect(process);
      const response = await connection.unary(method, request, CALL).finally(() => connection.close());
      throwFromDetail(response.error);
      return response;
    });
  }

  #connect({ options }: ClientProcess): Connection {
    return options.transport!(this.prng.pick(this.network.addresses));
  }

  /** Some records take much longer than the ones after them. */
  #workMs(): number {
    return this.prng.below(this.prng.chance(10) ? 400 : 30);
  }
}
