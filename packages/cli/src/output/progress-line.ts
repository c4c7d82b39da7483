// Shows progress on stderr: on a terminal as one line that is rewritten in place, otherwise as a line per
// second if `--progress` is set. The caller passes the time, so that tests do not have to wait.
import type { CommandContext } from '../command-context.ts';
import { formatBytes, formatCount } from './quantity.ts';

export interface ProgressSink {
  readonly isTerminal: boolean;
  write(text: string): void;
}

const REWRITE_MS = 100;
const LINE_MS = 1_000;
const CLEAR = '\r\u001b[K';

export class ProgressLine {
  readonly #sink: ProgressSink;
  readonly #enabled: boolean;
  readonly #startMs: number;
  #shownMs: number;
  #dirty = false;

  /** `forced` is `--progress`: show progress even if stderr is not a terminal. */
  constructor(sink: ProgressSink, options: { readonly forced: boolean; readonly nowMs: number }) {
    this.#sink = sink;
    this.#enabled = sink.isTerminal || options.forced;
    this.#startMs = options.nowMs;
    this.#shownMs = options.nowMs;
  }

  /** Updates the line if the interval has passed. `label` describes the activity. */
  update(label: string, records: number, bytes: number, nowMs: number): void {
    if (!this.#enabled) return;
    if (nowMs - this.#shownMs < (this.#sink.isTerminal ? REWRITE_MS : LINE_MS)) return;
    this.#shownMs = nowMs;
    const seconds = Math.max((nowMs - this.#startMs) / 1_000, 0.001);
    const text = `${label} ${formatCount(records)} records, ${formatBytes(bytes)}, ${formatCount(records / seconds)}/s`;
    this.#sink.write(this.#sink.isTerminal ? `${CLEAR}${text}` : `${text}\n`);
    this.#dirty = this.#sink.isTerminal;
  }

  /** Removes the line. Must be called before other output to stderr and at the end. */
  clear(): void {
    if (this.#dirty) this.#sink.write(CLEAR);
    this.#dirty = false;
  }
}

export function progressLine({ io: { stderr }, progress }: CommandContext): ProgressLine {
  const sink = { isTerminal: stderr.isTTY === true, write: (text: string) => void stderr.write(text) };
  return new ProgressLine(sink, { forced: progress, nowMs: performance.now() });
}
