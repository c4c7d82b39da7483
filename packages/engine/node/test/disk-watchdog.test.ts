// When a disk counts as hanging, and when it is merely slow or busy.

import { expect } from 'chai';
import { SimClock } from '@tidemark/simulation';
import { DiskWatchdog } from '../src/disk/disk-watchdog.ts';

const TIMEOUT_MS = 5_000;

class Fixture {
  readonly clock = new SimClock();
  readonly watchdog: DiskWatchdog;
  /** The paths of the operations that have hung. */
  readonly hung = new Set<string>();
  /** The next timer fires this much late, as after a pause of the process. */
  pauseMs = 0;

  constructor(timeoutMs = TIMEOUT_MS) {
    const clock = {
      wallMs: () => this.clock.wallMs(),
      monotonicMs: () => this.clock.monotonicMs(),
      setTimer: (delayMs: number, callback: () => void) => {
        const { pauseMs } = this;
        this.pauseMs = 0;
        return this.clock.setTimer(delayMs + pauseMs, callback);
      },
    };
    this.watchdog = new DiskWatchdog(clock, timeoutMs);
    this.watchdog.onTick(() => {
      if (this.watchdog.hang !== undefined) this.hung.add(this.watchdog.hang.path);
    });
  }

  start(path: string, tookMs: number, name = 'read'): void {
    void this.watchdog.watch(name, path, new Promise<void>((done) => this.clock.setTimer(tookMs, done)));
  }

  /** Starts an operation of `tookMs` every 100 ms. */
  async work(forMs: number, tookMs: number): Promise<void> {
    for (let atMs = 0; atMs < forMs; atMs += 100) {
      this.start('other', tookMs);
      await this.clock.advance(100);
    }
  }
}

describe('the disk watchdog', () => {
  it('finds one operation that hangs while all others succeed, until it returns', async () => {
    const fixture = new Fixture();
    fixture.start('stuck', 20_000);
    await fixture.work(4_900, 1);
    expect(fixture.watchdog.hang).to.equal(undefined);
    await fixture.work(700, 1);
    expect(fixture.watchdog.hang).to.include({ name: 'read', path: 'stuck' });
    await fixture.work(14_000, 2_000);
    expect(fixture.watchdog.hang?.path, 'slow operations do not hide it').to.equal('stuck');
    await fixture.work(1_000, 1);
    expect(fixture.watchdog.hang).to.equal(undefined);
  });

  it('suspects a disk after 2 s only if it completes no other sync', async () => {
    const fixture = new Fixture();
    fixture.start('large', 20_000, 'sync');
    for (let atMs = 0; atMs < 3_000; atMs += 500) {
      fixture.start('small', 1, 'sync');
      await fixture.clock.advance(500);
      expect(fixture.watchdog.isSuspect).to.equal(false);
    }
    await fixture.clock.advance(1_000);
    expect(fixture.watchdog).to.include({ isSuspect: true, hang: undefined });
  });

  it('accepts a slow disk with a long queue', async () => {
    const fixture = new Fixture();
    for (let at = 1; at <= 20; at++) fixture.start(`queued-${at}`, at * 4_000);
    await fixture.clock.advance(90_000);
    expect([...fixture.hung]).to.deep.equal([]);
  });

  it('accepts an operation that passes a moving queue several times, but not forever', async () => {
    const fixture = new Fixture();
    fixture.start('several steps', 12_000);
    fixture.start('stuck', 200_000);
    await fixture.work(60_000, 3_000);
    expect([...fixture.hung]).to.deep.equal([]);
    await fixture.work(20_000, 3_000);
    expect([...fixture.hung]).to.deep.equal(['stuck']);
  });

  it('does not count a pause of the process', async () => {
    const fixture = new Fixture();
    fixture.start('read after the pause', 61_100);
    fixture.pauseMs = 60_000;
    await fixture.clock.advance(70_000);
    expect([...fixture.hung]).to.deep.equal([]);
  });

  it('is disabled with a timeout of 0', async () => {
    const fixture = new Fixture(0);
    fixture.start('stuck', 200_000);
    await fixture.clock.advance(100_000);
    expect(fixture.watchdog.hang).to.equal(undefined);
  });
});
