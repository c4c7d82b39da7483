// Implements `tidemark queue push`: a worker that posts each job to a URL until it is interrupted.
import { setTimeout as sleep } from 'node:timers/promises';
import { settledUntil } from '@tidemark/async';
import { connect, Postpone, RetryAfter, type Worker } from '@tidemark/client';
import { clockOf, EncodedJson } from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';
import { requireQueue } from '@tidemark/operations';
import { jobOptionsOf } from '@tidemark/record';
import { clientOptions, withAdmin } from '../../cluster-access.ts';
import type { CommandContext } from '../../command-context.ts';
import { CommandFailure, toCommandFailure } from '../../exit.ts';
import { CircuitBreaker } from './circuit-breaker.ts';
import { readPushSettings, type PushOptions, type PushSettings } from './push-settings.ts';
import { Receiver } from './receiver.ts';
import { printable, verdictOn, type Verdict } from './verdict.ts';
import { webhookRequest, type PushedJob } from './webhook-request.ts';

/** A job waits in its slot for this long at most. That keeps the worker from fetching the whole backlog. */
const MAX_WAIT_MS = 10_000;
/** The time for storing the results of the last posts. */
const CLOSE_MARGIN_MS = 10_000;
const STATUS_INTERVAL_MS = 100;
/** A shorter loss of contact with the cluster is normal at the start and in a failover. */
const QUIET_MS = 3_000;

/** Fails an attempt. Its stack would show only this command, so the job's history gets just the message. */
function attemptError(detail: string, delayMs: number | undefined): Error {
  const error = delayMs === undefined ? new Error() : new RetryAfter(delayMs);
  delete error.stack;
  return Object.assign(error, { message: detail, isReported: true });
}

export async function pushJobs(
  context: CommandContext,
  [queue = '', url = '']: readonly string[],
  options: PushOptions,
): Promise<undefined> {
  const settings = await readPushSettings(url, options);
  // A worker would create the queue, and a misspelled name would go unnoticed.
  await withAdmin(context.cluster, (admin) => requireQueue(admin, queue));
  await new PushWorker(context, settings).run(queue, options.concurrency);
  return undefined;
}

class PushWorker {
  readonly #context: CommandContext;
  readonly #settings: PushSettings;
  readonly #receiver: Receiver;
  readonly #breaker: CircuitBreaker;
  readonly #stop = new AbortController();
  #hasHadJob = false;
  #runningPosts = 0;
  #failure: CommandFailure | undefined;

  constructor(context: CommandContext, settings: PushSettings) {
    const { url, ca, maxPauseMs } = settings;
    this.#context = context;
    this.#settings = settings;
    this.#receiver = new Receiver(url, ca);
    this.#breaker = new CircuitBreaker(clockOf({}), maxPauseMs, (isOpen) => {
      if (this.#stop.signal.aborted) return;
      this.#log(
        isOpen
          ? `${url.origin} is failing: posting one job at a time, with pauses of up to ${maxPauseMs} ms`
          : `${url.origin} works again`,
      );
    });
  }

  async run(queue: string, concurrency: number): Promise<void> {
    const { url, postTimeoutMs } = this.#settings;
    const { brokers, namespace, config } = clientOptions(this.#context.cluster, {});
    const tidemark = connect(brokers, { namespace, config, onError: (error) => this.#onError(error) });
    try {
      const worker = tidemark
        .queue<Uint8Array | undefined>(queue, { deserializer: (bytes) => bytes })
        // The handler limits itself, so the limit of the worker only has to be longer.
        .process((job) => this.#handle(job), {
          concurrency,
          maxProcessingTime: postTimeoutMs + 2 * MAX_WAIT_MS,
        });
      // The path and the query of a URL can contain a token.
      await this.#watch(worker, `pushing the jobs of ${queue} to ${url.origin}`);
      if (this.#runningPosts > 0) this.#log('stopping after the running posts');
    } finally {
      const closed = tidemark.close({ timeout: postTimeoutMs + CLOSE_MARGIN_MS });
      this.#breaker.close();
      await closed;
      this.#receiver.close();
    }
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Reports the worker's contact with the cluster. Resolves when the command must stop. */
  async #watch(worker: Worker, runningText: string): Promise<void> {
    let reported: 'running' | 'waiting' | undefined;
    let runningAtMs = performance.now();
    const { signal } = this.#stop;
    const { interruption } = this.#context;
    interruption.signal.addEventListener('abort', () => this.#stop.abort());
    while (!signal.aborted && !interruption.requested) {
      const { state, lastError } = worker.status;
      // A worker that has had jobs was set up correctly, so it waits until an operator removes the cause.
      if (state === 'failed' && !this.#hasHadJob && isRefusal(lastError))
        this.#fail(toCommandFailure(lastError));
      else if (state === 'running') {
        if (reported !== 'running') this.#log(runningText);
        reported = 'running';
        runningAtMs = performance.now();
      } else if (reported !== 'waiting' && performance.now() - runningAtMs > QUIET_MS) {
        this.#log(`waiting for the cluster: ${toCommandFailure(lastError ?? 'no response').message}`);
        reported = 'waiting';
      }
      await settledUntil([sleep(STATUS_INTERVAL_MS)], signal);
    }
  }

  async #handle(job: PushedJob): Promise<EncodedJson | undefined> {
    this.#hasHadJob = true;
    if (this.#stop.signal.aborted) throw new Postpone(0);
    const { postTimeoutMs, maxPauseMs } = this.#settings;
    const ownTimeoutMs = jobOptionsOf(job.record.headers)?.timeoutMs;
    const admission = this.#breaker.admit(job.attempt);
    if (admission === 'yield') throw new Postpone(maxPauseMs);
    if (admission === 'wait') {
      // The wait counts towards the job's timeout. So the job is not posted now, but when it comes back.
      await this.#breaker.changed(
        Math.min(MAX_WAIT_MS, Math.ceil((ownTimeoutMs ?? Infinity) / 2)),
        job.signal,
      );
      throw new Postpone(0);
    }
    // End before the job's own timeout, which would fail the attempt even after a 2xx status.
    const timeoutMs =
      ownTimeoutMs === undefined
        ? postTimeoutMs
        : Math.ceil(Math.max(0.9 * ownTimeoutMs, ownTimeoutMs - 500));
    const request = webhookRequest(job, this.#settings, Date.now());
    this.#runningPosts += 1;
    const outcome = await this.#receiver.post(request, timeoutMs, job.signal);
    this.#runningPosts -= 1;
    const verdict = verdictOn(outcome, this.#settings, Date.now());
    if (verdict.type === 'postponed' && verdict.isGone) this.#endAsGone(verdict.detail);
    this.#breaker.report(admission, job.id, verdict.health);
    this.#print(job, request.headers['webhook-id']!, verdict);
    switch (verdict.type) {
      case 'completed':
        if (verdict.dropsBody) job.log(verdict.detail);
        return verdict.result && new EncodedJson(verdict.result);
      case 'postponed':
        throw new Postpone(verdict.delayMs);
      case 'failed':
        throw attemptError(verdict.detail, verdict.delayMs);
    }
  }

  /** Standard Webhooks asks a sender to stop sending to an endpoint that responds with 410. */
  #endAsGone(detail: string): void {
    this.#fail(
      new CommandFailure(`${this.#settings.url.origin} wants no more webhooks (${detail})`, {
        hint: 'the jobs stay in the queue; push them to another URL, or make the receiver refuse a single job with 422',
      }),
    );
  }

  #fail(failure: CommandFailure): void {
    this.#failure ??= failure;
    this.#stop.abort();
  }

  #print(job: PushedJob, webhookId: string, verdict: Verdict): void {
    const { id, attempt, isLastAttempt, signal } = job;
    const isDead = verdict.type === 'failed' && isLastAttempt;
    const outcome = signal.aborted ? 'aborted' : isDead ? 'dead' : verdict.type;
    const detail = signal.aborted ? toCommandFailure(signal.reason).message : verdict.detail;
    const at = new Date().toISOString();
    const line =
      (this.#context.output ?? 'table') === 'table'
        ? `${at}  ${printable(id)}  attempt ${attempt}  ${outcome}  ${detail}`
        : JSON.stringify({ at, id, webhookId, attempt, outcome, detail });
    this.#context.io.stdout.write(`${line}\n`);
  }

  #onError(error: unknown): void {
    if (error instanceof Error && 'isReported' in error) return;
    // A refusal at the start ends the command.
    if (!this.#hasHadJob && isRefusal(error)) this.#fail(toCommandFailure(error));
    else this.#log(`warning: ${toCommandFailure(error).message}`);
  }

  #log(line: string): void {
    this.#context.io.stderr.write(`${line}\n`);
  }
}

const isRefusal = (error: unknown): error is TidemarkError =>
  error instanceof TidemarkError && /_(AUTHORIZATION|AUTHENTICATION)_FAILED$/.test(error.error);
