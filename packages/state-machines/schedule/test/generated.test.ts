import { invariant, type Offset } from '@tidemark/core';
import { orders, record, Schedules, type Appended } from './schedules.ts';

// Random schedules with failed writes, lost responses, failovers and compaction: every record is delivered
// exactly once or cancelled, never early, and in order. SEED=n replays a run, ROUNDS=n sets the number of
// runs.

const ROUNDS = Number(process.env['ROUNDS'] ?? 100);
const SEED = Number(process.env['SEED'] ?? 1);
const STEPS = 60;

/** mulberry32. */
function randomFrom(start: number): (below: number) => number {
  let state = start;
  return (below) => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) % below;
  };
}

interface Sent {
  readonly offset: number;
  /** The due time, and those of requests whose outcome is unknown. */
  dueMs: number[];
  /** When the coordinator confirmed the last change. */
  knownMs: number;
  isCancelled: boolean;
}

class Run {
  readonly #random: (below: number) => number;
  readonly #sent: Sent[] = [];
  #schedules = new Schedules();
  /** The producer side knows that these have arrived. */
  #arrived = 0;
  #nextOffset = 0;

  constructor(seed: number) {
    this.#random = randomFrom(seed);
  }

  run(): void {
    for (let step = 0; step < STEPS; step++) this.#step();
    this.#schedules.commitsAtOnce = true;
    this.#schedules.commit();
    this.#send();
    this.#schedules.deliver();
    this.#schedules.pass(5_000);
    const stuck = this.#schedules.shard.list(orders, 0 as Offset, 1);
    invariant(stuck.length === 0, 'a record is still waiting', { stuck });
    this.#check();
  }

  #step(): void {
    const schedules = this.#schedules;
    const kind = this.#random(10);
    if (kind < 3) {
      this.#produce();
      this.#send();
    } else if (kind === 3) this.#cancel();
    else if (kind === 4) this.#reschedule();
    else if (kind === 5) {
      schedules.commitsAtOnce = !schedules.commitsAtOnce;
      if (schedules.commitsAtOnce) schedules.commit();
    } else if (kind === 6) {
      if (this.#random(2) === 0) schedules.fail();
      else schedules.commit();
    } else if (kind === 7) this.#failOver();
    else {
      schedules.pass(this.#random(300));
      const isLost = this.#random(4) === 0;
      schedules.deliver(isLost);
      if (isLost) this.#failOver();
    }
  }

  #produce(): void {
    for (let left = this.#random(8); left > 0; left--) {
      this.#nextOffset += 1 + this.#random(3);
      const dueMs = this.#schedules.nowMs - 50 + this.#random(1_000);
      this.#sent.push({ offset: this.#nextOffset, dueMs: [dueMs], knownMs: Infinity, isCancelled: false });
    }
  }

  /** Sends everything that is not known to have arrived, sometimes also earlier records. */
  #send(): void {
    const from = Math.max(0, this.#arrived - this.#random(4));
    const records = this.#sent.slice(from).map(({ offset, dueMs }) => record(offset, dueMs[0]!));
    if (this.#schedules.accept(...records) !== 'ok') return;
    for (const sent of this.#sent.slice(this.#arrived)) sent.knownMs = this.#schedules.nowMs;
    this.#arrived = this.#sent.length;
  }

  #cancel(): void {
    const sent = this.#sent[this.#random(Math.max(1, this.#arrived))];
    if (sent === undefined || this.#arrived === 0) return;
    const reported = this.#schedules.cancel(sent.offset);
    invariant(reported !== 'NOT_FOUND', 'a record that has arrived is not found', { offset: sent.offset });
    invariant(
      !sent.isCancelled || reported === undefined || reported === 'CANCELLED',
      'a cancellation was forgotten',
    );
    if (reported === 'CANCELLED') sent.isCancelled = true;
  }

  #reschedule(): void {
    const sent = this.#sent[this.#random(Math.max(1, this.#arrived))];
    if (sent === undefined || this.#arrived === 0) return;
    const dueMs = this.#schedules.nowMs + this.#random(1_000);
    const reported = this.#schedules.reschedule(sent.offset, dueMs, `r${sent.offset}`);
    if (reported === undefined) sent.dueMs = [...sent.dueMs, dueMs];
    if (reported !== 'RESCHEDULED') return;
    sent.dueMs = [dueMs];
    sent.knownMs = this.#schedules.nowMs;
  }

  /** The previous coordinator may not know, and still carry out its deliveries. */
  #failOver(): void {
    const before = this.#schedules;
    const late = before.deliveries.splice(0);
    this.#schedules = before.failedOver();
    if (this.#random(2) === 0) this.#schedules.compact(() => this.#random(2) === 0);
    if (this.#random(2) === 0) this.#schedules.deliver();
    before.deliveries.push(...late);
    before.deliver(true);
  }

  #check(): void {
    const byText = new Map(this.#sent.map((sent) => [`r${sent.offset}`, sent]));
    const { records } = this.#schedules.topic;
    const found = new Set(records.map(({ text }) => text));
    invariant(found.size === records.length, 'a record was delivered twice');
    for (const [text, sent] of byText) {
      // The outcome of a cancellation without a response is learned by repeating the request.
      const isCancelled = this.#schedules.cancel(sent.offset) === 'CANCELLED';
      invariant(isCancelled || !sent.isCancelled, 'a cancellation was forgotten', { text });
      invariant(
        found.has(text) !== isCancelled,
        'a record was lost, or delivered in spite of its cancellation',
        { text },
      );
    }
    records.forEach((each, at) => this.#checkTime(each, records[at + 1], byText));
  }

  #checkTime(
    { text, dueMs, atMs }: Appended,
    next: Appended | undefined,
    sent: ReadonlyMap<string, Sent>,
  ): void {
    const { offset, dueMs: requested } = sent.get(text)!;
    invariant(requested.includes(dueMs), 'a record has another due time', { text, dueMs });
    invariant(atMs >= dueMs, 'a record is early', { text, dueMs, atMs });
    if (next === undefined || next.dueMs > dueMs) return;
    const following = sent.get(next.text)!;
    const isInOrder = next.dueMs === dueMs && following.offset > offset;
    // Unless it arrived too late for its place.
    invariant(isInOrder || following.knownMs >= dueMs, 'a record is behind a later one', {
      text,
      next: next.text,
    });
  }
}

describe('random schedules', () => {
  it(`are delivered exactly once, never early and in order in ${ROUNDS} runs`, () => {
    for (let seed = SEED; seed < SEED + ROUNDS; seed++) {
      try {
        new Run(seed).run();
      } catch (error) {
        throw new Error(`SEED=${seed} ROUNDS=1`, { cause: error });
      }
    }
  });
});
