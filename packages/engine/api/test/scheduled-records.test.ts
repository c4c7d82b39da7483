import type { ListScheduledRecordsRequestOutput } from '@tidemark/messages';
import { MetadataImage } from '@tidemark/controller';
import { failure } from '@tidemark/core';
import { BatchBuilder } from '@tidemark/record';
import { encodePayload } from '@tidemark/schedule';
import { expect } from 'chai';
import { allowAllAuthorizer, type BrokerContext, type ApiCall } from '@tidemark/api';
import { cancelScheduledRecords } from '../src/requests/schedule/cancel-scheduled-records.ts';
import { listScheduledRecords } from '../src/requests/schedule/list-scheduled-records.ts';

/**
 * A broker with a scheduled record of `sizeBytes` in each partition. With `isReplaced`, it does not know yet
 * that there is another leader.
 */
function brokerWith(sizeBytes: number, isReplaced = false): BrokerContext {
  const payload = encodePayload({ key: null, value: new Uint8Array(sizeBytes), headers: [] });
  const responses = {
    list: { records: [{ offset: 0, dueMs: 1, sizeBytes }] },
    read: { isWaiting: true, dueMs: 1, payload },
    cancel: { result: 'NOT_FOUND' },
  };
  const builder = new BatchBuilder({ capacityBytes: 100 });
  builder.append(0, null, null);
  const log = {
    logStartOffset: 0,
    logEndOffset: 1,
    isReplaced: () => false,
    abortedTransactions: () => [],
    read: () => ({ ok: true, parts: [builder.build()] }),
  };
  let isInformed = false;
  const readBarrier = (): Promise<object> => {
    isInformed = true;
    return Promise.resolve({ ok: true });
  };
  const context = {
    metadata: { readBarrier, image: MetadataImage.empty() },
    authorizer: allowAllAuthorizer,
    quotas: { of: () => ({ waitMs: () => 0, use: () => 0 }) },
    replicas: {
      findPartition: ({ topic, partition }: { readonly topic: string; readonly partition: number }) => ({
        topic,
        topicId: 'AAAAAAAAAAAAAAAAAAAAAQ',
        index: partition,
        lastStableOffset: 1,
        highWatermark: 0,
        log,
        checkLeader: () => (isInformed && isReplaced ? failure('NOT_LEADER_OR_FOLLOWER') : undefined),
      }),
    },
    eventLogs: { logOf: () => undefined },
    scheduleForwarder: { accepted: () => Promise.resolve(undefined) },
    schedules: {
      isUsed: true,
      sendWithTimeout: (call: keyof typeof responses) => Promise.resolve(responses[call]),
    },
  };
  return context as unknown as BrokerContext;
}

describe('ListScheduledRecords', () => {
  it('returns up to 1 MiB of content, or a single larger record', async () => {
    const shown = async (sizeBytes: number): Promise<number> => {
      const partitions = Array.from({ length: 8 }, (_, partition) => {
        return { topic: 't', topicId: '', partition, fromOffset: 0 };
      });
      const request = { partitions, maxCount: 0, includeContent: true } as ListScheduledRecordsRequestOutput;
      const { results } = await listScheduledRecords.handle(brokerWith(sizeBytes), request, {} as ApiCall);
      const records = results!.flatMap((each) => each.records ?? []);
      expect(records).to.have.length(8);
      return records.filter(({ content }) => content != null).length;
    };
    expect([await shown(10), await shown(300_000), await shown(2_000_000)]).to.deep.equal([8, 3, 1]);
  });
});

describe('CancelScheduledRecords', () => {
  it('finds delivered records on a new leader that does not know its high watermark yet', async () => {
    const cancel = async (offset: number): Promise<unknown> => {
      const records = [{ topic: 't', topicId: '', partition: 0, offset }];
      const request = { records };
      const { results } = await cancelScheduledRecords.handle(brokerWith(10), request, {} as ApiCall);
      return results![0]!.result;
    };
    expect([await cancel(0), await cancel(1)]).to.deep.equal(['ALREADY_DELIVERED', 'NOT_FOUND']);
  });

  it('does not report a record as missing before a new leader has been queried', async () => {
    const request = { records: [{ topic: 't', topicId: '', partition: 0, offset: 1 }] };
    const { results } = await cancelScheduledRecords.handle(brokerWith(10, true), request, {} as ApiCall);
    expect(results![0]!.error).to.include({ name: 'NOT_LEADER_OR_FOLLOWER' });
  });
});
