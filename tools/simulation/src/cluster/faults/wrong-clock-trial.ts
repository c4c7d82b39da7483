// Ends some runs, after everything has healed. A minority of the clocks jumps by a month, and those nodes
// restart. No node may use a wrong time, expire a record or deliver one early, and the leaders must move to
// right clocks. While all clocks differ, nothing may expire at all.

import { NO_LIMIT } from '@tidemark/config';
import { MAX_CLOCK_OFFSET_MS } from '@tidemark/controller';
import { encodeUtf8, type BrokerId, type TopicName } from '@tidemark/core';
import type { SimPrng } from '../../ports/sim-prng.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import { ClockTrial, DAY_MS, MONTH_MS, SETTLE_MS } from './clock-trial.ts';
import { waitUntilAllBrokersServe } from './reachability-trial.ts';

const TOPIC = 'wrong-clock' as TopicName;

export class WrongClockTrial extends ClockTrial {
  /** The end of the log while its delayed record waits. Undefined until that is written. */
  #endOffset: number | undefined;

  constructor(world: SimWorld, prng: SimPrng) {
    super(world, prng.below(world.hosts.length), 'wrong-clock');
  }

  async run(): Promise<void> {
    const { hosts } = this;
    const isExpiring = async (): Promise<boolean> => (await this.#countExpiring(0)) === hosts.length;
    await this.#prepare();
    const wrong = hosts.slice(0, (hosts.length - 1) >> 1);
    for (const host of wrong) host.resetClock(MONTH_MS);
    await this.until(
      'a leader with a right clock',
      () => hosts.indexOf(this.leaderOf(TOPIC)!) >= wrong.length,
    );
    for (const aheadMs of [MONTH_MS, -MONTH_MS]) {
      for (const host of wrong) {
        host.end('kill');
        host.resetClock(aheadMs);
        host.start();
      }
      await this.until('a restart', () => wrong.every(({ node }) => node?.serving !== undefined));
      await this.until('deletions in spite of the wrong clocks', isExpiring);
    }
    for (const [at, host] of hosts.entries()) host.resetClock((at - 1) * 2 * MONTH_MS);
    await this.until('deletions to wait', async () => (await this.#countExpiring(0)) === 0);
    for (const host of hosts) host.resetClock();
    await this.until('deletions to continue', isExpiring);
    await this.until('all brokers to be trusted again', () => !this.#isAnyImpaired);
  }

  protected async check(): Promise<void> {
    if (this.#endOffset === undefined) return;
    for (const host of this.hosts.filter(({ node }) => node?.serving !== undefined)) {
      const errorMs = host.clusterWallMs() - this.world.clock.wallMs();
      if (Math.abs(errorMs) > MAX_CLOCK_OFFSET_MS)
        this.report(`node ${host.id} uses a time that is wrong by ${errorMs} ms`);
      if ((this.logOn(host, TOPIC)?.logEndOffset ?? 0) > this.#endOffset)
        this.report(`node ${host.id} has a record that is due in a day`);
    }
    if ((await this.#countExpiring(DAY_MS)) > 0) this.report('a record has expired a day early');
  }

  async #prepare(): Promise<void> {
    await this.world.clock.advance(SETTLE_MS);
    await waitUntilAllBrokersServe(this.world);
    await this.createTopic(TOPIC);
    await this.write(TOPIC);
    await this.write(TOPIC, [{ key: 'tidemark.delay.ms', value: encodeUtf8(`${DAY_MS}`) }]);
    const leader = this.leaderOf(TOPIC);
    this.#endOffset = leader && this.logOn(leader, TOPIC)?.logEndOffset;
  }

  get #isAnyImpaired(): boolean {
    return this.hosts.some(({ id, node }) =>
      node?.serving?.node.metadata.image
        .impairments(id as number as BrokerId)
        .some(({ kind }) => kind === 'clock'),
    );
  }

  /** The number of replicas from which retention would now remove records. */
  async #countExpiring(retentionMs: number): Promise<number> {
    const limits = { retentionMs, retentionBytes: NO_LIMIT };
    let count = 0;
    for (const host of this.hosts) {
      const log = this.logOn(host, TOPIC);
      if (log === undefined) continue;
      const expired = log.expiredSegments(host.clusterWallMs(), log.logEndOffset, limits);
      if ((await this.world.clock.settle(expired)).sizeBytes > 0) count += 1;
    }
    return count;
  }
}
