// An application that declares a recurring record again and again, mostly unchanged. Each response names the
// next time. That time must be served once, whatever is declared later.

import type { Admin } from '@tidemark/client/admin';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';
import { type SimPrng } from '../ports/sim-prng.ts';
import { type ClientProcess } from './client-process.ts';

export const RECURRING_PREFIX = 'tick/';
const SECOND_MS = 1_000;
/**
 * A record that is later than this has the time of its delivery as timestamp, and can stand for any earlier
 * time.
 */
const MAX_LATE_MS = 60_000;

export class RecurringLoad {
  readonly #world: SimWorld;
  readonly #promised = new Set<number>();
  /** Timestamps of the delivered records, by offset. */
  readonly #delivered = new Map<number, number>();

  constructor(world: SimWorld) {
    this.#world = world;
  }

  async run(
    admin: Admin,
    topic: string,
    process: ClientProcess,
    prng: SimPrng,
    isDone: () => boolean,
  ): Promise<void> {
    let version = 0;
    while (!isDone()) {
      if (prng.chance(4)) version += 1;
      const record = {
        topic,
        partition: 0,
        name: 'tick',
        cron: '* * * * * ?',
        value: `${RECURRING_PREFIX}${version}`,
      };
      try {
        this.#promised.add(await admin.schedules.putRecurring(record));
      } catch (error) {
        this.#world.clock.trace.note('not declared', String(error));
      }
      await process.pause(prng.below(400));
    }
  }

  /** Called in the order of the offsets. */
  read(offset: number, timestampMs: number): void {
    this.#delivered.set(offset, timestampMs);
  }

  check(): void {
    const { violations } = this.#world;
    let previousMs = 0;
    for (const [offset, timestampMs] of this.#delivered) {
      const fromMs = Math.max(previousMs, timestampMs - MAX_LATE_MS);
      const skippedMs = [...this.#promised].find((timeMs) => fromMs < timeMs && timeMs < timestampMs);
      // A late record rarely has a whole second as timestamp.
      const isOnTime = timestampMs % SECOND_MS === 0;
      if (isOnTime && timestampMs === previousMs) {
        violations.report(
          'scheduled-twice',
          `the recurring record for ${timestampMs} was read again at ${offset}`,
        );
      } else if (isOnTime && skippedMs !== undefined) {
        const what = `the recurring record was due at ${skippedMs}, but ${previousMs} is followed by ${timestampMs} at ${offset}`;
        violations.report('recurring-time-skipped', what);
      }
      previousMs = timestampMs;
    }
  }
}
