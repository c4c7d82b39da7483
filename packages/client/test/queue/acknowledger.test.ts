// Acknowledgements against brokers that refuse some of them.
import { expect } from 'chai';
import type { ErrorName } from '@tidemark/core';
import { errorDetail, type ShareAcknowledgeRequest } from '@tidemark/messages';
import { Acknowledger } from '../../src/queue/acknowledger.ts';
import type { LockedRecords } from '../../src/queue/locked-records.ts';
import { queueSettings } from '../../src/settings/queue-settings.ts';
import { quiet, seededRandom, TestClock } from '../fakes/test-clock.ts';

/** Returns the error for a partition of the request, or throws. */
type Refuse = (offsets: readonly number[], partition: number) => ErrorName | undefined;

class Scene {
  readonly clock = new TestClock();
  /** Requests as text: the address, and for each partition its ranges with types. */
  readonly requests: string[] = [];
  refuse: Refuse = () => undefined;
  leaderId = 1;
  readonly acknowledger: Acknowledger;

  constructor() {
    const metadata = {
      leader: () => ({ id: this.leaderId, address: `broker-${this.leaderId}` }),
      refreshSoon: () => undefined,
    };
    const calls = {
      acknowledge: (address: string, request: ShareAcknowledgeRequest) => this.#answer(address, request),
    };
    this.acknowledger = new Acknowledger({
      settings: queueSettings(undefined, 'workers'),
      clock: this.clock,
      random: seededRandom(),
      ...({ metadata, calls } as unknown as Pick<
        ConstructorParameters<typeof Acknowledger>[0],
        'metadata' | 'calls'
      >),
    });
    this.acknowledger.memberId = 'me';
  }

  locked(offset: number, partition = 0): LockedRecords {
    const lockedUntilMs = this.clock.monotonicMs() + 30_000;
    const range = { firstOffset: offset, lastOffset: offset, deliveryCount: 1 };
    return {
      topic: 'jobs',
      topicId: 'id',
      partition,
      memberId: 'me',
      ...range,
      lockMs: 30_000,
      lockedUntilMs,
    };
  }

  async #answer(address: string, { partitions = [] }: ShareAcknowledgeRequest): Promise<object> {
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
      const error = this.refuse(offsets, partition);
      return { error: error === undefined ? null : errorDetail(error, 'refused') };
    });
    return { error: null, results, lockDurationMs: 30_000 };
  }
}

describe('acknowledgements of a queue consumer', () => {
  it('are sent together while another request is in flight, as ranges', async () => {
    const scene = new Scene();
    const { acknowledger } = scene;
    const first = acknowledger.send(scene.locked(0), 'accept');
    await quiet(0);
    await Promise.resolve();
    const rest = [3, 1, 2].map((offset) => acknowledger.send(scene.locked(offset), 'accept'));
    rest.push(acknowledger.send(scene.locked(4), 'reject'), acknowledger.send(scene.locked(0, 1), 'accept'));
    expect(await Promise.all([first, ...rest])).to.deep.equal(Array(6).fill(undefined));
    expect(scene.requests).to.deep.equal([
      'broker-1 0: 0-0 ACCEPT',
      'broker-1 0: 1-3 ACCEPT, 4-4 REJECT; 1: 0-0 ACCEPT',
    ]);
  });

  it('have an effect even if the lock of another record is lost', async () => {
    const scene = new Scene();
    scene.refuse = (offsets) => (offsets.includes(5) ? 'INVALID_RECORD_STATE' : undefined);
    const offsets = Array.from({ length: 8 }, (_, at) => at);
    const sent = offsets.map((offset) => scene.acknowledger.send(scene.locked(offset), 'accept'));
    const results = await Promise.all(sent);
    expect(results.map((error) => error?.error)).to.deep.equal(
      offsets.map((offset) => (offset === 5 ? 'INVALID_RECORD_STATE' : undefined)),
    );
    expect(scene.requests).to.have.length(7);
  });

  it('are sent to the new leader', async () => {
    const scene = new Scene();
    scene.refuse = () => {
      if (scene.leaderId === 2) return undefined;
      scene.leaderId = 2;
      return 'NOT_LEADER_OR_FOLLOWER';
    };
    expect(await scene.acknowledger.send(scene.locked(0), 'accept')).to.equal(undefined);
    expect(scene.requests).to.deep.equal(['broker-1 0: 0-0 ACCEPT', 'broker-2 0: 0-0 ACCEPT']);
  });

  it('settle when the lock expires while no broker answers', async () => {
    const scene = new Scene();
    scene.refuse = () => 'REQUEST_TIMED_OUT';
    const sent = scene.acknowledger.send(scene.locked(0), 'accept');
    await quiet(20);
    scene.clock.advance(30_000);
    expect((await sent)?.message).to.match(/jobs-0@0: the acknowledgement had no effect: the lock expired/);
    await scene.acknowledger.idle(0);
    scene.acknowledger.close();
    await quiet();
    expect(scene.clock.pending).to.equal(0);
  });

  it('of the same record are sent one after the other', async () => {
    const scene = new Scene();
    const records = scene.locked(0);
    const sent = [scene.acknowledger.send(records, 'renew'), scene.acknowledger.send(records, 'accept')];
    expect(await Promise.all(sent)).to.deep.equal([undefined, undefined]);
    expect(scene.requests).to.deep.equal(['broker-1 0: 0-0 RENEW', 'broker-1 0: 0-0 ACCEPT']);
  });
});
