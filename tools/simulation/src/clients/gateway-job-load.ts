// Applications of QueueService, whose streams and calls go to random brokers. The workers of one queue crash
// or stop while they have jobs. Those of the other one always resume, so none of their jobs may run twice or
// use an attempt.

import { decodeUtf8, encodeUtf8 } from '@tidemark/core';
import { queueService, type CallDefinition } from '@tidemark/grpc';
import { JOB_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import { ApplicationLoad, unless } from './application-load.ts';
import type { ClientProcess } from './client-process.ts';
import { ResumingWorker } from './resuming-worker.ts';

const CRASHING = `${JOB_TOPIC_PREFIX}gateway-queue`;
const RESUMING = `${JOB_TOPIC_PREFIX}gateway-resumed`;
const RESUMERS = ['gateway-resumer-1', 'gateway-resumer-2'];
const KEYS = 3;
const CALL = { timeoutMs: 2_000 };
/** Faults and crashes must not use up the attempts of a job. */
const ATTEMPTS = 100;
/** These times are measured with wall clocks, which faults set forward by hours. */
const WINDOW_MS = 3_650 * 86_400_000;
const MAX_PROCESSING_MS = 2 ** 31 - 1;

export class GatewayJobLoad extends ApplicationLoad {
  readonly clients = ['gateway-adder', 'gateway-worker', ...RESUMERS];
  /** These sets have the data of jobs. */
  readonly #started = new Set<string>();
  readonly #unfinished: Readonly<Record<string, Set<string>>> = {
    [CRASHING]: new Set<string>(),
    [RESUMING]: new Set<string>(),
  };

  start(): void {
    const resume = (): void => RESUMERS.forEach((name) => void this.#resume(name));
    this.track(
      `the jobs in ${CRASHING}`,
      this.#runQueue(CRASHING, 1_000, () => void this.#crash()),
    );
    // No lock expires during a run, so the workers always resume in time.
    this.track(`the jobs in ${RESUMING}`, this.#runQueue(RESUMING, 3_600_000, resume));
  }

  /**
   * A job is repeated until it is acknowledged, so the jobs of a key are stored in the order of their
   * numbers.
   */
  async #runQueue(queue: string, lockMs: number, startWorkers: () => void): Promise<void> {
    const process = this.process('gateway-adder');
    const admin = this.admin(process);
    const { partitions, pauseMs } = this.options;
    const unfinished = this.#unfinished[queue]!;
    const options = { partitions, attempts: ATTEMPTS, backoff: 0, deduplicationWindow: WINDOW_MS };
    const changes = { 'share.record.lock.duration.ms': `${lockMs}` };
    await this.until(process, () => admin.queues.create(queue, options).catch(unless('DUPLICATE_RESOURCE')));
    await this.until(process, () =>
      admin.configs.alter({ resource: { type: 'group', name: queue }, changes }),
    );
    startWorkers();
    for (let added = 0; added === 0 || !this.faultsStopped; added++) {
      const jobs = [
        { id: `${added}`, key: queue === CRASHING ? `${added % KEYS}` : '', data: encodeUtf8(`${added}`) },
      ];
      unfinished.add(`${added}`);
      await this.#call(process, queueService.AddJobs, { queue, jobs });
      await process.pause(this.prng.below(2 * pauseMs));
    }
    for (let left = 1; left > 0;) {
      await process.pause(200);
      const counts = await this.#call(process, queueService.GetJobCounts, { queue });
      left = unfinished.size + counts.waiting + counts.active + counts.retrying + counts.dead;
    }
  }

  /** Runs one process after the other, each with one stream. */
  async #crash(): Promise<void> {
    const supervisor = this.process('gateway-worker-supervisor');
    const unfinished = this.#unfinished[CRASHING]!;
    for (;;) {
      const process = this.process('gateway-worker');
      const worker = new ResumingWorker(process, { queue: CRASHING, slots: KEYS }, ({ job }) => {
        if (!job) return;
        const data = decodeUtf8(job.data);
        if (unfinished.has(`${Number(data) - KEYS}`))
          this.world.violations.report('key-order', `job ${data} of ${CRASHING} was started before its turn`);
        process.clock.after(this.#workMs(), () => {
          const isDone = !this.prng.chance(5);
          if (isDone) unfinished.delete(data);
          worker.finish(job, isDone ? { completed: {} } : this.prng.pick([{ failed: {} }, { released: {} }]));
        });
      });
      const { stream, ended } = worker.connect(this.prng.pick(this.network.addresses));
      const isOpen =
        (await Promise.race([ended, process.pause(this.prng.below(2 * this.options.workerMs))])) ===
        undefined;
      if (isOpen && this.faultsStopped) await ended;
      else if (isOpen && this.prng.chance(2)) {
        worker.detach();
        stream.end();
        await ended;
      }
      process.kill();
      await supervisor.pause(100);
    }
  }

  /**
   * The worker keeps resuming after the faults, because only that releases the jobs of a fetch whose response
   * was lost.
   */
  async #resume(name: string): Promise<void> {
    const { prng } = this;
    const process = this.process(name);
    const unfinished = this.#unfinished[RESUMING]!;
    const report = (text: string): void =>
      this.world.violations.report('resumed-job-repeated', `${name}: ${text}`);
    const worker = new ResumingWorker(
      process,
      { queue: RESUMING, slots: 4, maxProcessingMs: MAX_PROCESSING_MS },
      ({ job }) => {
        if (!job) return;
        const data = decodeUtf8(job.data);
        if (this.#started.has(data)) report(`job ${data} was delivered twice`);
        if (job.attempt !== 1) report(`job ${data} has attempt ${job.attempt}`);
        this.#started.add(data);
        process.clock.after(2 * this.#workMs(), () => {
          // A follow-up job has no ID, so a second copy would be delivered.
          const next = !this.faultsStopped && prng.chance(10) ? [`${data}+`] : [];
          for (const each of next) unfinished.add(each);
          unfinished.delete(data);
          worker.finish(job, {
            completed: { jobs: next.map((each) => ({ queue: RESUMING, job: { data: encodeUtf8(each) } })) },
          });
        });
      },
    );
    // The worker cannot resume a stream whose token it never saw, so it gets no jobs there.
    for (let start = worker.nextStart(); ; start = worker.nextStart()) {
      const { connection, ended } = worker.connect(
        prng.pick(this.network.addresses),
        start.resume ? start : { ...start, slots: 0 },
      );
      const lifetimeMs = this.faultsStopped ? 3_000 : prng.below(prng.chance(3) ? 30 : 1_500);
      await Promise.race([ended, process.pause(lifetimeMs)]);
      worker.detach();
      // Behind a proxy, the broker can notice a cut much later than the worker.
      process.clock.after(prng.below(prng.chance(3) ? 2_000 : 300), () => connection.close());
      await process.pause(1 + prng.below(prng.chance(3) ? 100 : 800));
    }
  }

  #call<Request, Response>(
    process: ClientProcess,
    method: CallDefinition<Request, Response>,
    request: Request,
  ): Promise<Response> {
    return this.until(process, () => {
      const connection = process.options.transport!(this.prng.pick(this.network.addresses));
      return connection.unary(method, request, CALL).finally(() => connection.close());
    });
  }

  /** Some jobs take much longer than the ones after them. */
  #workMs(): number {
    return this.prng.below(this.prng.chance(10) ? 400 : 30);
  }
}
