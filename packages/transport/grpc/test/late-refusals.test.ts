import { expect } from 'chai';
import { SimClock } from '@tidemark/simulation';
import {
  LateRefusals,
  MAX_REFUSAL_DELAY_MS,
  PROMPT_REFUSALS,
  REFUSAL_WINDOW_MS,
  REFUSING_MS,
} from '../src/server/late-refusals.ts';

describe('the refusals on connections with one call at a time', () => {
  let clock: SimClock;
  let late: LateRefusals;
  /** Each refusal's time since the arrival of its call. */
  let delaysMs: number[];

  function arrive(timeoutMs: number): () => void {
    const arrivedMs = clock.monotonicMs();
    return late.onArrived(timeoutMs, () => delaysMs.push(clock.monotonicMs() - arrivedMs));
  }

  function useUpPromptRefusals(): void {
    for (let at = 0; at < PROMPT_REFUSALS; at++) arrive(1_000)();
    expect(delaysMs.splice(0)).to.deep.equal(Array(PROMPT_REFUSALS).fill(0));
  }

  beforeEach(() => {
    [clock, delaysMs] = [new SimClock(), []];
    late = new LateRefusals(clock);
  });

  it('are sent at once while they are few', async () => {
    useUpPromptRefusals();
    await clock.advance(REFUSAL_WINDOW_MS);
    useUpPromptRefusals();
  });

  it('are otherwise sent late, but before the deadline, whatever the call has waited for', async () => {
    const [waiting, overdue] = [arrive(1_000), arrive(400)];
    await clock.advance(500);
    useUpPromptRefusals();
    for (const refuse of [waiting, overdue, arrive(Infinity)]) refuse();
    await clock.advance(10_000);
    expect(delaysMs).to.deep.equal([500, 750, MAX_REFUSAL_DELAY_MS]);
  });

  it('let other events run between them if many are due together', async () => {
    const events: number[] = [];
    // Each late refusal takes a millisecond.
    late = new LateRefusals({
      monotonicMs: () => clock.monotonicMs() + events.length,
      setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
    });
    useUpPromptRefusals();
    for (let at = 0; at <= 2 * REFUSING_MS; at++) late.onArrived(1_000, () => events.push(clock.events))();
    await clock.advance(750);
    const counts = [...new Set(events)].map((event) => events.filter((each) => each === event).length);
    expect(counts).to.deep.equal([REFUSING_MS, REFUSING_MS, 1]);
  });
});
