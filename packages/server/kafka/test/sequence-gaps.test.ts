// librdkafka can store a record twice after OUT_OF_ORDER_SEQUENCE_NUMBER, so no retriable error may cause it.

import { expect } from 'chai';
import { errorName } from '@tidemark/core';
import { TestBroker } from '../../broker/test/harness.ts';
import { produce } from '../src/generated/apis.ts';
import { MAX_BATCHES_BEHIND } from '../src/server/sequence-gaps.ts';
import { encodeBatch } from './differential/batches.ts';
import { RawClient } from './raw-client.ts';

const PRODUCER_ID = 7;

describe("a producer's batches behind a failed one", () => {
  let broker: TestBroker;
  let clients: RawClient[];

  async function send(client: RawClient, baseSequence: number, index = 0): Promise<string> {
    const records = encodeBatch({ producerId: PRODUCER_ID, producerEpoch: 0, baseSequence }, PRODUCER_ID);
    const topicData = [{ name: 'orders', topicId: '', partitionData: [{ index, records }] }];
    const { responses } = await client.call(produce, 9, { acks: -1, timeoutMs: 60_000, topicData });
    const { errorCode } = responses[0]!.partitionResponses[0]!;
    return errorCode === 0 ? 'NONE' : errorName(errorCode);
  }

  beforeEach(async () => {
    broker = await TestBroker.start({ listeners: 'CLIENT://127.0.0.1:0,KAFKA://127.0.0.1:0' });
    const port = broker.broker.ports.get('KAFKA')!;
    clients = await Promise.all([RawClient.connect(port), RawClient.connect(port)]);
    expect(await send(clients[0]!, 0)).to.equal('UNKNOWN_TOPIC_OR_PARTITION');
    await broker.createTopic('orders', 2);
  });
  afterEach(() => {
    for (const { socket } of clients) socket.destroy();
    return broker.stop();
  });

  it('get an error after which clients repeat them unchanged, and are then stored', async () => {
    expect(await send(clients[0]!, 1)).to.equal('NOT_ENOUGH_REPLICAS');
    expect([await send(clients[0]!, 0), await send(clients[0]!, 1)]).to.deep.equal(['NONE', 'NONE']);
  });

  it('are out of order once more have come than can be in flight', async () => {
    for (let at = 0; at < MAX_BATCHES_BEHIND; at++)
      expect(await send(clients[0]!, 1)).to.equal('NOT_ENOUGH_REPLICAS');
    expect(await send(clients[0]!, 1)).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
  });

  it('hide no gap in another partition or on another connection', async () => {
    expect(await send(clients[0]!, 1, 1)).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(await send(clients[1]!, 1)).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
  });
});
