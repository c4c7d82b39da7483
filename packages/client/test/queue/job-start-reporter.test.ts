// What a share consumer reports to the broker about the jobs that it starts, and when it starts suspects.
import { expect } from 'chai';
import { TidemarkError } from '@tidemark/core';
import type { LockedRecords } from '../../src/queue/locked-records.ts';
import { ShareFetcher, type ShareFetcherOptions } from '../../src/queue/share-fetcher.ts';
import { queueSettings } from '../../src/settings/queue-settings.ts';
import { batchOf } from '../batches.ts';
import { quiet, seededRandom, TestClock } from '../fakes/test-clock.ts';

type Options = ShareFetcherOptions<Uint8Array, Uint8Array>;

class Fixture {
  readonly clock = new TestClock(0);
  /** Acknowledgements, such as `start 3`. */
  readonly sent: string[] = [];
  /** The number of records that each fetch has requested. */
  readonly requested: number[] = [];
  readonly #responses: ((error?: TidemarkError) => void)[] = [];
  readonly #running = new Map<number, LockedRecords>();
  readonly fetcher: ShareFetcher<Uint8Array, Uint8Array>;

  /** The broker delivers a record for each rule. */
  static async start(rules: readonly string[], config = {}): Promise<Fixture> {
    const fixture = new Fixture(rules, config);
    await quiet(3);
    return fixture;
  }

  private constructor(rules: readonly string[], config: object) {
    const acquired = rules.map((rule, at) => {
      return { firstOffset: at, lastOffset: at, deliveryCount: 1, start: `SHARE_START_RULE_${rule}` };
    });
    const results = [{ topic: 'jobs', topicId: 'id', partition: 0, acquired, batches: batchOf([...rules]) }];
    const responses = [{ lockDurationMs: 30_000, waitedMs: 0, results }];
    const parts = {
      metadata: {
        leader: () => ({ id: 1 }),
        partition: () => ({ leaderEpoch: 0 }),
        topic: () => ({ id: 'id' }),
        onChange: () => () => undefined,
      },
      calls: {
        fetch: (_address: string, { maxRecords }: { maxRecords: number }) => {
          this.requested.push(maxRecords);
          return new Promise((resolve) => responses.splice(0).forEach(resolve));
        },
      },
      acknowledger: {
        send: ({ firstOffset }: LockedRecords, type: string) => {
          this.sent.push(`${type} ${firstOffset}`);
          return new Promise((resolve) => this.#responses.push(resolve));
        },
      },
    } as unknown as Pick<Options, 'acknowledger' | 'calls' | 'metadata'>;
    this.fetcher = new ShareFetcher({
      ...parts,
      settings: queueSettings(config, 'workers'),
      clock: this.clock,
      random: seededRandom(),
      deserializers: {} as Options['deserializers'],
      inProgress: () => this.#running.size,
      offsetsInProgress: () => [],
      onUpdate: () => undefined,
      onError: () => undefined,
    });
    this.fetcher.assign('me', [{ topic: 'jobs', partition: 0 }]);
  }

  take(): number | undefined {
    const locked = this.fetcher.take()?.locked;
    if (locked !== undefined) this.#running.set(locked.firstOffset, locked);
    return locked?.firstOffset;
  }

  finish(offset: number): void {
    this.#running.get(offset)!.hasResult = true;
    this.#running.delete(offset);
    this.fetcher.jobEnded();
  }

  async respond(error?: TidemarkError): Promise<void> {
    for (const respond of this.#responses.splice(0)) respond(error);
    await quiet(3);
  }

  /** Takes a job for which the broker has to confirm the start. */
  async takeSuspect(): Promise<number | undefined> {
    expect(this.take()).to.equal(undefined);
    await this.respond();
    return this.take();
  }
}

describe('a share consumer', () => {
  it('reports the start of jobs that take long, and neither that of quick nor of prefetched ones', async () => {
    const fixture = await Fixture.start(['REPORT', 'REPORT', 'REPORT']);
    expect([fixture.take(), fixture.take()]).to.deep.equal([0, 1]);
    fixture.finish(0);
    fixture.clock.advance(100);
    expect(fixture.sent).to.deep.equal(['start 1']);
  });

  it('starts a suspect when the broker has stored that, and no other job before it', async () => {
    const fixture = await Fixture.start(['CONFIRM', 'CONFIRM', 'REPORT']);
    expect(fixture.sent).to.deep.equal([]);
    expect(fixture.take()).to.equal(undefined);
    expect([await fixture.takeSuspect(), await fixture.takeSuspect(), fixture.take()]).to.deep.equal([
      0, 1, 2,
    ]);
    expect(fixture.sent).to.deep.equal(['start 0', 'start 1']);
  });

  it('runs only one suspect at a time that has failed repeatedly, but other jobs beside it', async () => {
    const fixture = await Fixture.start(['ALONE', 'ALONE', 'REPORT']);
    expect([await fixture.takeSuspect(), fixture.take(), await fixture.takeSuspect()]).to.deep.equal([
      0,
      2,
      undefined,
    ]);
    fixture.finish(0);
    expect(await fixture.takeSuspect()).to.equal(1);
  });

  it('starts the next such suspect beside one that has run for a third of the lock time', async () => {
    const fixture = await Fixture.start(['ALONE', 'ALONE']);
    expect(await fixture.takeSuspect()).to.equal(0);
    fixture.clock.advance(9_900);
    expect(await fixture.takeSuspect()).to.equal(undefined);
    fixture.clock.advance(200);
    expect(await fixture.takeSuspect()).to.equal(1);
  });

  it('fetches other jobs in place of suspects that wait for a running one', async () => {
    const config = { 'max.poll.records': 4, 'share.acquire.mode': 'record_limit' };
    const fixture = await Fixture.start(['ALONE', 'ALONE', 'ALONE', 'ALONE'], config);
    expect(await fixture.takeSuspect()).to.equal(0);
    expect(fixture.requested).to.deep.equal([4, 3]);
  });

  it('does not start a suspect whose lock is lost', async () => {
    const fixture = await Fixture.start(['ALONE', 'ALONE']);
    fixture.take();
    await fixture.respond(new TidemarkError('INVALID_RECORD_STATE', 'late'));
    expect(await fixture.takeSuspect()).to.equal(1);
  });

  it('goes on with other jobs if the broker is slow, and returns the suspect if it is busy by then', async () => {
    const fixture = await Fixture.start(['CONFIRM', 'UNSPECIFIED']);
    fixture.take();
    fixture.clock.advance(1_500);
    expect(fixture.take()).to.equal(1);
    await fixture.respond();
    fixture.clock.advance(100);
    expect(fixture.sent).to.deep.equal(['start 0', 'release 0']);
  });
});
