// A broker that has not heard yet that it is no longer the coordinator must not return outdated offsets to
// consumers that use transactions.

import { expect } from 'chai';
import { failure, type Failure } from '@tidemark/core';
import type { FetchOffsetsRequestOutput } from '@tidemark/messages';
import { fetchOffsets } from '../src/requests/groups/fetch-offsets.ts';
import type { BrokerContext, ApiCall } from '@tidemark/api';

const request = { groupId: 'copy', memberId: '', partitions: [], allPartitions: true, requireStable: true };

/** A broker that hears about the next coordinator only when it queries the controller. */
function replacedBroker(
  usesTransactions: boolean,
  controller: { readonly ok: true } | Failure = { ok: true },
) {
  let isReplaced = false;
  const context = {
    metadata: {
      readBarrier: () => {
        isReplaced = true;
        return Promise.resolve(controller);
      },
    },
    groups: {
      usesTransactions: () => usesTransactions,
      fetchOffsets: () => (isReplaced ? failure('NOT_COORDINATOR') : { ok: true, offsets: [] }),
    },
  };
  return async (changes: Partial<FetchOffsetsRequestOutput> = {}): Promise<string> => {
    const requested = { ...request, ...changes } as FetchOffsetsRequestOutput;
    const response = await fetchOffsets.handle(context as unknown as BrokerContext, requested, {} as ApiCall);
    return response.error?.name ?? 'ok';
  };
}

describe('FetchOffsets at a broker that was replaced as coordinator', () => {
  it('does not return outdated offsets of a group that uses transactions', async () => {
    expect(await replacedBroker(true)()).to.equal('NOT_COORDINATOR');
  });

  it('fails if no controller responds', async () => {
    const response = await replacedBroker(true, failure('REQUEST_TIMED_OUT'))();
    expect(response).to.equal('COORDINATOR_NOT_AVAILABLE');
  });

  it('does not query the controller for other groups, or if the caller accepts offsets that may change', async () => {
    expect(await replacedBroker(false)()).to.equal('ok');
    expect(await replacedBroker(true)({ requireStable: false })).to.equal('ok');
  });
});
