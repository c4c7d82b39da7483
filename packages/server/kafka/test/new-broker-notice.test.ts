import { expect } from 'chai';
import type { BrokerContext } from '@tidemark/api';
import type { FetchPartitionResponse } from '@tidemark/messages';
import { withNewBrokerNotice } from '../src/requests/new-broker-notice.ts';
import { KnownBrokers } from '../src/server/known-brokers.ts';

describe('a consumer with a rack and without leader epochs', () => {
  it('gets one error instead of a redirect when a broker has returned', async () => {
    const knownBrokers = new KnownBrokers();
    const redirect = { preferredReadReplica: 2 } as FetchPartitionResponse;
    const seen: unknown[] = [];
    for (const fenced of [false, true, false, false]) {
      const context = {
        metadata: { image: { brokers: () => [{ id: 2, rack: 'b', fenced }] } },
        clock: { setTimer: (_ms: number, due: () => void) => due() },
      } as unknown as BrokerContext;
      const [result] = await withNewBrokerNotice({ context, knownBrokers }, [redirect]);
      seen.push(result!.error?.name ?? result!.preferredReadReplica);
    }
    expect(seen).to.deep.equal([2, 2, 'NOT_LEADER_OR_FOLLOWER', 2]);
  });
});
