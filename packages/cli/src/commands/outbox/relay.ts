// Polls the outbox, and gives each destination with rows its turns to send. The backlog stays in the
// database.
//
// Contract: a failing destination delays only its own rows, and no error ends the relay once it has started.
import { setTimeout as sleep } from 'node:timers/promises';
import { backoffMs } from '@tidemark/async';
import { toCommandFailure } from '../../exit.ts';
import { DatabaseFailure } from './database.ts';
import { DestinationSender, nameOf, type SenderContext } from './destination-sender.ts';
import type { Destination, Snapshot } from './outbox-tables.ts';

/** NOTIFY would serialize the application's commits, and LISTEN does not work behind a pooler. */
const POLL_MS = 50;
/** A full scan also finds the rows that an operator has changed, and forgets idle destinations. */
const FULL_SCAN_MS = 30_000;
const DELETE_INTERVAL_MS = 10_000;
const MAX_RUNNING = 8;
/** A call to a full queue takes seconds to fail, so failing destinations get only a part of the turns. */
const MAX_RUNNING_FAILED = 4;
const RETRY = { firstMs: 100, maxMs: 5_000 };
/** The pause after meeting another relay's batch. That relay sees the same new rows, and continues. */
const STANDBY_MS = 1_000;
/** A lasting error is logged again after this time. */
const LOG_INTERVAL_MS = 60_000;

export interface RelayOptions extends SenderContext {
  /** How long sent rows are kept. */
  readonly keepMs: number;
  /** Rejects if the database no longer has the expected schema. */
  readonly checkSchema: () => Promise<unknown>;
}

/** Counts the consecutive failures of one activity, and logs when they begin, change and end. */
class Failures {
  count = 0;
  #logged: { readonly message: string; readonly atMs: number } | undefined;
  readonly #subject: string;
  readonly #log: (line: string) => void;

  constructor(subject: string, log: (line: string) => void) {
    this.#subject = subject;
    this.#log = log;
  }

  /** Returns the pause before the next attempt, in ms. */
  add(error: unknown): number {
    const message = describe(error);
    const atMs = performance.now();
    // Messages contain counts and addresses, which change while the cause remains.
    const isSame = this.#logged?.message.replaceAll(/\d+/g, '') === message.replaceAll(/\d+/g, '');
    if (!isSame || atMs - this.#logged!.atMs > LOG_INTERVAL_MS) {
      this.#log(`warning: ${this.#subject} is waiting: ${message}`);
      this.#logged = { message, atMs };
    }
    return backoffMs(RETRY, ++this.count, Math.random);
  }

  clear(): void {
    if (this.count > 0) this.#log(`${this.#subject} continues`);
    this.count = 0;
    this.#logged = undefined;
  }
}

export function describe(error: unknown): string {
  const { message, hint } = toCommandFailure(error);
  return hint === undefined ? message : `${message} (${hint})`;
}

interface Turn {
  readonly at: Destination;
  readonly sender: DestinationSender;
  readonly failures: Failures;
  hasRows: boolean;
  notBeforeMs: number;
  running: Promise<void> | undefined;
}

export class Relay {
  readonly #options: RelayOptions;
  readonly #signal: AbortSignal;
  /** The destinations by name. One that starts a batch moves to the end, so all get their turn. */
  readonly #turns = new Map<string, Turn>();

  constructor(options: RelayOptions, signal: AbortSignal) {
    this.#options = options;
    this.#signal = signal;
  }

  /** Resolves after the signal has aborted, when the batches in flight have ended. */
  async run(): Promise<void> {
    await Promise.all([this.#poll(), this.#deleteSent()]);
    for (const { running } of this.#turns.values()) await running;
  }

  /** Calls `step` until the relay stops. A step returns the pause before the next one, in ms. */
  async #repeat(subject: string, step: (hasFailed: boolean) => Promise<number>): Promise<void> {
    const failures = new Failures(subject, this.#options.log);
    while (!this.#signal.aborted) {
      let pauseMs: number;
      try {
        pauseMs = await step(failures.count > 0);
        failures.clear();
      } catch (error) {
        pauseMs = failures.add(error);
      }
      await sleep(pauseMs, undefined, { signal: this.#signal }).catch(() => undefined);
    }
  }

  #poll(): Promise<void> {
    const { tables, checkSchema } = this.#options;
    let previous: Snapshot | undefined;
    let fullScanAtMs = 0;
    return this.#repeat('the relay', async (hasFailed) => {
      if (hasFailed || performance.now() >= fullScanAtMs) {
        await checkSchema();
        previous = undefined;
        fullScanAtMs = performance.now() + FULL_SCAN_MS;
        for (const [name, { sender, hasRows, running }] of this.#turns) {
          if (hasRows || running !== undefined) sender.rescan();
          else this.#turns.delete(name);
        }
      }
      const { destinations, ...snapshot } = await tables.poll(previous);
      previous = snapshot;
      for (const at of destinations) this.#turnOf(at).hasRows = true;
      this.#startBatches();
      return POLL_MS;
    });
  }

  #deleteSent(): Promise<void> {
    const { tables, keepMs } = this.#options;
    return this.#repeat('the deletion of old rows', async () =>
      (await tables.deleteSent(keepMs)) ? POLL_MS : Math.min(DELETE_INTERVAL_MS, Math.max(keepMs, POLL_MS)),
    );
  }

  #turnOf(at: Destination): Turn {
    const name = nameOf(at);
    const turn = this.#turns.get(name) ?? {
      at,
      sender: new DestinationSender(this.#options, at),
      failures: new Failures(name, this.#options.log),
      hasRows: false,
      notBeforeMs: 0,
      running: undefined,
    };
    this.#turns.set(name, turn);
    return turn;
  }

  #startBatches(): void {
    if (this.#signal.aborted) return;
    const nowMs = performance.now();
    const turns = [...this.#turns];
    const running = turns.filter(([, turn]) => turn.running !== undefined);
    let free = MAX_RUNNING - running.length;
    let freeForFailed = MAX_RUNNING_FAILED - running.filter(([, { failures }]) => failures.count > 0).length;
    for (const [name, turn] of turns) {
      if (free === 0) return;
      if (!turn.hasRows || turn.running !== undefined || turn.notBeforeMs > nowMs) continue;
      if (turn.failures.count > 0 && freeForFailed-- <= 0) continue;
      free -= 1;
      this.#turns.delete(name);
      this.#turns.set(name, turn);
      turn.running = this.#send(turn).then(() => {
        turn.running = undefined;
        this.#startBatches();
      });
    }
  }

  async #send(turn: Turn): Promise<void> {
    // This is cleared first, because a poll during the batch can find rows that the batch lacks.
    turn.hasRows = false;
    try {
      const outcome = await turn.sender.sendBatch();
      if (outcome !== 'done') turn.hasRows = true;
      if (outcome === 'leased') turn.notBeforeMs = performance.now() + STANDBY_MS;
      else turn.failures.clear();
    } catch (error) {
      turn.hasRows = true;
      if (this.#signal.aborted) return;
      turn.notBeforeMs = performance.now() + turn.failures.add(error);
      if (error instanceof DatabaseFailure) turn.sender.rescan();
      // If the database fails too, the poll reports that.
      else await this.#options.tables.recordError(turn.at, describe(error)).catch(() => undefined);
    }
  }
}
