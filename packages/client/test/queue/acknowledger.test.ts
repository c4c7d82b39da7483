// Acknowledgements against brokers that reject some of them.
import { expect } from 'chai';
import type { ErrorName } from '@tidemark/core';
import { errorDetail, type ShareAcknowledgeRequest } from '@tidemark/messages';
import { Acknowledger } from '../../src/queue/acknowledger.ts';
import type { LockedRecords } from '../../src/queue/locked-records.ts';
import { queueSettings } from '../../src/settings/queue-settings.ts';
import { quiet, seededRandom, TestClock } from '../fakes/test-clock.ts';

/** Returns the error for a partition of the request, or throws. */
type Reject = (offsets: readonly number[], partition: number) => ErrorName | undefined;

class Fixture {
  readonly clock = new TestClock();
  /** Requests as text: the address, and for each partition its ranges with types. */
  readonly requests: string[] = [];
  reject: Reject = () => undefined;
  leaderId = 1;
  readonly acknowledger: Acknowledger;

  constructor() {
    const metadata = {
      leader: () => ({ id: this.leaderId, address: `broker-${this.leaderId}` }),
      refreshSoon: () => undefined,
    };
    const calls = {
      acknowledge: (address: string, request: ShareAcknowledgeRequest) => this.#respond(address, request),
    };
    this.acknowledger = new Acknowledger({
      settings: queueSettings(undefined, 'workers'),
      clock: this.clock,
      random: seededRandom(),
      deletedTopics: { has: () => false },
      ...({ metadata, calls } as unknown as Pick<
        ConstructorParameters<typeof Acknowledger>[0],
        'metadata' | 'calls'
      >),
    });
  }

  locked(offset: number, partition = 0): LockedRecords {
    const lockedUntilMs = this.clock.monotonicMs() + 30_000;
    const range = { firstOffset: offset, lastOffset: offset, deliveryCount: 1 };
    return {
      recordEpoch: -1,
      topic: 'jobs',
      topicId: 'id',
      partition,
      memberId: 'me',
      ...range,
      deliveryLimit: 5,
      lockMs: 30_000,
      lockedUntilMs,
    };
  }

  async #respond(address: string, { partitions = [] }: ShareAcknowledgeRequest): Promise<object> {
    await quiet(1);
    const texts = partitions.map(({ partition, acknowledgements = [] }) => {
      const ranges = acknowledgements.map(({ firstOffset, lastOffset, types }) => {
        return `${firstOffset}-${lastOffset} ${String(types![0]).slice('SHARE_ACKNOWLEDGE_TYPE_'.length)}`;
      });
      return `${partition}: ${ranges.join(', ')}`;
    });
    this.requests.push(`${address} ${texts.join('; ')}`);
    const results = partitions.map(({ partition = 0, acknowledgements = [] }) => {
      const offsets = acknowledgements.flatMap(({ firstOffset = 0, lastOffset = 0 }) =>
        Array.from({ length: lastOffset + 1 - firstOffset }, (_, at) => firstOffset + at),
      );
      const error = this.reject(offsets, partition);
      return { error: error === undefined ? null : errorDetail(error, 'refused') };
    });
    return { error: null, results, lockDurationMs: 30_000 };
  }
}

describe('acknowledgements of a share consumer', () => {
  it('are sent together while another request is in flight, as ranges', async () => {
    const fixture = new Fixture();
    const { acknowledger } = fixture;
    const first = acknowledger.send(fixture.locked(0), 'accept');
    await quiet(0);
    await Promise.resolve();
    const rest = [3, 1, 2].map((offset) => acknowledger.send(fixture.locked(offset), 'accept'));
    rest.push(
      acknowledger.send(fixture.locked(4), 'reject'),
      acknowledger.send(fixture.locked(0, 1), 'accept'),
    );
    expect(await Promise.all([first, ...rest])).to.deep.equal(Array(6).fill(undefined));
    expect(fixture.requests).to.deep.equal([
      'broker-1 0: 0-0 ACCEPT',
      'broker-1 0: 1-3 ACCEPT, 4-4 REJECT; 1: 0-0 ACCEPT',
    ]);
  });

  it('have an effect even if the lock of another record is lost', async () => {
    const fixture = new Fixture();
    fixture.reject = (offsets) => (offsets.includes(5) ? 'INVALID_RECORD_STATE' : undefined);
    const offsets = Array.from({ length: 8 }, (_, at) => at);
    const sent = offsets.map((offset) => fixture.acknowledger.send(fixture.locked(offset), 'accept'));
    const results = await Promise.all(sent);
    expect(results.map((error) => error?.error)).to.deep.equal(
      offsets.map((offset) => (offset === 5 ? 'INVALID_RECORD_STATE' : undefined)),
    );
    expect(fixture.requests).to.have.length(7);
  });

  it('are sent to the new leader', async () => {
    const fixture = new Fixture();
    fixture.reject = () => {
      if (fixture.leaderId === 2) return undefined;
      fixture.leaderId = 2;
      return 'NOT_LEADER_OR_FOLLOWER';
    };
    expect(await fixture.acknowledger.send(fixture.locked(0), 'accept')).to.equal(undefined);
    expect(fixture.requests).to.deep.equal(['broker-1 0: 0-0 ACCEPT', 'broker-2 0: 0-0 ACCEPT']);
  });

  it('settle when the lock expires while no broker responds', async () => {
    const fixture = new Fixture();
    fixture.reject = () => 'REQUEST_TIMED_OUT';
    const sent = fixture.acknowledger.send(fixture.locked(0), 'accept');
    await quiet(20);
    fixture.clock.advance(30_000);
    expect((await sent)?.message).to.match(/jobs-0@0: the acknowledgement had no effect: the lock expired/);
    await fixture.acknowledger.idle(0);
    fixture.acknowledger.close();
    await quiet();
    expect(fixture.clock.pending).to.equal(0);
  });

  it('of the same record are sent one after the other', async () => {
    const fixture = new Fixture();
    const records = fixture.locked(0);
    const sent = [fixture.acknowledger.send(records, 'renew'), fixture.acknowledger.send(records, 'accept')];
    expect(await Promise.all(sent)).to.deep.equal([undefined, undefined]);
    expect(fixture.requests).to.deep.equal(['broker-1 0: 0-0 RENEW', 'broker-1 0: 0-0 ACCEPT']);
  });
});
