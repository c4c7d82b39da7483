// Records the effect of every fault on clients: acknowledgements, the longest pause of each partition, and
// the delays of handlers. Checks two liveness rules: the loss of a minority does not stop the others, and all
// partitions continue after the fault has ended.
import type { AckWatch } from './ack-watch.ts';
import type { Fault, FaultContext } from './faults.ts';
import type { DelaysMs, HandlerDelays } from './handler-delays.ts';
import type { RecordedHistory } from './recorded-history.ts';

/**
 * Minimum number of acknowledgements while one broker of three is down and two in-sync replicas are
 * sufficient (like Redpanda's `progress_during_fault`).
 */
const MIN_PROGRESS = 100;

export interface Strike {
  readonly name: string;
  /** Sequence number of the fault, from 1. */
  readonly number: number;
  /** Milliseconds since the start of the run. */
  readonly atMs: number;
  readonly lastedMs: number;
  readonly acknowledged: number;
  /** Whether at least `MIN_PROGRESS` acknowledgements were required. */
  readonly isPromised: boolean;
  /** Longest time without an acknowledgement by partition. */
  readonly pausesMs: ReadonlyMap<string, number>;
  /** The longest times from a send to its handler. */
  readonly delaysMs: DelaysMs;
}

export function worstPause(pausesMs: ReadonlyMap<string, number>): readonly [tp: string, ms: number] {
  return [...pausesMs].reduce((worst, each) => (each[1] > worst[1] ? each : worst));
}

export class FaultLog {
  readonly strikes: Strike[] = [];
  /** The longest time between two consecutive faults. */
  longestBetweenMs = 0;
  readonly #history: RecordedHistory;
  readonly #watch: AckWatch;
  readonly #delays: Pick<HandlerDelays, 'take'>;
  readonly #silentMs: number;
  readonly #say: (line: string) => void;
  readonly #beganMs = performance.now();
  #struckMs = performance.now();

  constructor(options: {
    readonly history: RecordedHistory;
    readonly watch: AckWatch;
    readonly delays: Pick<HandlerDelays, 'take'>;
    readonly silentMs: number;
    readonly say: (line: string) => void;
  }) {
    this.#history = options.history;
    this.#watch = options.watch;
    this.#delays = options.delays;
    this.#silentMs = options.silentMs;
    this.#say = options.say;
  }

  get elapsedMs(): number {
    return performance.now() - this.#beganMs;
  }

  /** Time since the last fault. */
  get sinceStrikeMs(): number {
    return performance.now() - this.#struckMs;
  }

  /** `isWhole`: all replicas are in sync, so that the others are sufficient after the loss of one broker. */
  async strike(fault: Fault, context: FaultContext, isWhole: boolean): Promise<void> {
    const { name } = fault;
    const watch = this.#watch;
    const number = this.strikes.length + 1;
    const title = `${name} #${number}`;
    this.#history.record('faultBegan', name);
    watch.forget();
    const atMs = this.elapsedMs;
    let beganMs = performance.now();
    let before = watch.acknowledged;
    let isFirst = true;
    await fault.run(context, (what) => {
      const now = performance.now();
      this.longestBetweenMs = Math.max(this.longestBetweenMs, Math.round(now - this.#struckMs));
      this.#struckMs = now;
      if (isFirst) [beganMs, before, isFirst] = [now, watch.acknowledged, false];
      this.#notify(`${title}: ${what}`);
    });
    const lastedMs = Math.round(performance.now() - beganMs);
    const acknowledged = watch.acknowledged - before;
    this.#history.record('faultHealed');
    const silent = await watch.silent(this.#silentMs);
    const pausesMs = watch.pauses();
    const delaysMs = await this.#delays.take(this.#silentMs);
    const isPromised = isWhole && fault.promise === 'progress';
    this.strikes.push({ name, number, atMs, lastedMs, acknowledged, isPromised, pausesMs, delaysMs });
    const [tp, pauseMs] = worstPause(pausesMs);
    if (isPromised && acknowledged < MIN_PROGRESS) {
      const what = `${title}: ${acknowledged} acknowledged in ${lastedMs} ms, not ${MIN_PROGRESS}; ${tp} paused ${pauseMs} ms`;
      this.#history.record('noProgressDuringFault', what);
    }
    if (silent.length > 0) {
      const what = `${title}: ${silent.join(', ')} acknowledged nothing for ${this.#silentMs} ms after it ended`;
      this.#history.record('noProgressAfterHeal', what);
    }
    const hurried = isWhole ? '' : '; began before all replicas were in sync';
    this.#notify(
      `${title} ended after ${lastedMs} ms, ${acknowledged} acknowledged during it; longest pause ${pauseMs} ms, ${tp}; send to handler ${delaysMs.record} ms for records, ${delaysMs.job} ms for jobs${hurried}`,
    );
  }

  #notify(line: string): void {
    this.#say(`${(this.elapsedMs / 1_000).toFixed(1).padStart(7)} s  ${line}`);
  }
}
