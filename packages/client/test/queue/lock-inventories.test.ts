// What a share consumer tells the next leader after a fetch has failed.
import { expect } from 'chai';
import { TidemarkError } from '@tidemark/core';
import type { ShareAcknowledgeRequest } from '@tidemark/messages';
import { ShareFetcher, type ShareFetcherOptions } from '../../src/queue/share-fetcher.ts';
import { queueSettings } from '../../src/settings/queue-settings.ts';
import { batchOf } from '../batches.ts';
import { quiet, seededRandom, TestClock } from '../fakes/test-clock.ts';

describe('the inventory of a share consumer', () => {
  it('lists prefetched, acknowledged, overdue and running records, and precedes the next fetch', async () => {
    const at = { topic: 'jobs', topicId: 'id', partition: 0 };
    const range = (offset: number) => ({ firstOffset: offset, lastOffset: offset });
    const results = [{ ...at, acquired: [{ ...range(0), deliveryCount: 1 }], batches: batchOf(['a']) }];
    const sent: unknown[] = [];
    let leaderEpoch = 0;
    const fetcher = new ShareFetcher({
      settings: queueSettings({}, 'workers'),
      clock: new TestClock(),
      random: seededRandom(),
      metadata: {
        leader: () => ({ id: leaderEpoch }),
        partition: () => ({ leaderEpoch }),
        topic: () => ({ id: 'id' }),
        learnedAt: () => 0,
        refreshSoon: () => (leaderEpoch = 1),
        onChange: () => () => undefined,
      },
      calls: {
        endWaits: () => undefined,
        fetch: () => {
          if (sent.push('fetch') === 1)
            return Promise.resolve({ lockDurationMs: 30_000, waitedMs: 0, results });
          if (leaderEpoch === 0) return Promise.reject(new TidemarkError('NETWORK_EXCEPTION'));
          return quiet(1).then(() => ({ results: [] }));
        },
        acknowledge: (_address: string, { partitions }: ShareAcknowledgeRequest) =>
          new Promise(() => void sent.push(partitions![0]!.inventory)),
      },
      acknowledger: {
        unsettled: [
          { ...at, ...range(5) },
          { ...at, ...range(6), partition: 1 },
        ],
      },
      inProgress: () => 1,
      offsetsInProgress: () => [7],
      onUpdate: () => undefined,
    } as unknown as ShareFetcherOptions<Uint8Array, Uint8Array>);
    const lock = {
      memberId: 'me',
      recordEpoch: -1,
      deliveryCount: 1,
      deliveryLimit: 5,
      lockMs: 1,
      lockedUntilMs: 0,
    };
    fetcher.inventories.lockLost({ ...at, ...range(9), ...lock });
    fetcher.assign('me', [at]);
    await quiet();
    expect(sent.at(-1)).to.deep.equal({ leaderEpoch: 1, held: [0, 5, 9, 7].map(range) });
  });
});
