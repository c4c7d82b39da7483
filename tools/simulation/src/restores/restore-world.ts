// Several sites on one clock and one bucket.

import { Violations } from '../cluster/checkers/violations.ts';
import { emptyRunStats } from '../cluster/run-stats.ts';
import { SimBucket } from '../ports/sim-bucket.ts';
import { SimClock } from '../ports/sim-clock.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import { Trace } from '../ports/trace.ts';
import { BucketContents } from './bucket-contents.ts';
import { LastCopyChecks } from './last-copy-checks.ts';
import type { RestoreScenario } from './restore-options.ts';
import { type Backup, Site } from './site.ts';

const OBSERVE_EVERY_MS = 25;
const START_MS = 10_000;
const KEPT_EVENTS = 200;

export class RestoreWorld {
  readonly clock = new SimClock({ trace: new Trace(KEPT_EVENTS) });
  readonly violations = new Violations(this.clock);
  readonly contents = new BucketContents(
    new SimBucket((what) => this.violations.report('object-key-reused', what)),
  );
  readonly checks = new LastCopyChecks(this.clock, this.contents, this.violations.report);
  readonly work = emptyRunStats();
  readonly scenario: RestoreScenario;

  constructor(scenario: RestoreScenario) {
    this.scenario = scenario;
    const observe = (): void => {
      this.checks.observe();
      this.clock.after(OBSERVE_EVERY_MS, observe);
    };
    observe();
  }

  /** Running and paused ones. */
  get sites(): readonly Site[] {
    return this.checks.sites.filter(({ state }) => state !== 'lost');
  }

  /** `origin` is a backup, or the ID of a new cluster. */
  startSite(origin: Backup | string, prng: SimPrng): Site {
    const { clock, checks } = this;
    const site = new Site(
      {
        clock,
        bucket: this.contents.bucket,
        brokers: this.scenario.brokers,
        report: this.violations.report,
        onWrite: (writer, write) => checks.written(writer, write),
      },
      `site ${checks.sites.length + 1}`,
      origin,
      prng.fork('site'),
    );
    checks.sites.push(site);
    site.start();
    return site;
  }

  /** Waits for the nodes that are down or starting. */
  waitForHealth(site: Site): Promise<boolean> {
    return this.until(START_MS, () => site.isHealthy);
  }

  /** Lets time pass until the condition holds, but at most `limitMs`. Resolves with whether it holds. */
  async until(limitMs: number, isMet: () => boolean, everyMs = OBSERVE_EVERY_MS): Promise<boolean> {
    for (let leftMs = limitMs; leftMs > 0 && !isMet(); leftMs -= everyMs) await this.clock.advance(everyMs);
    return isMet();
  }
}
