import { expect } from 'chai';
import { ScheduleForwarder, type ScheduleCallResponse, type ScheduleClient } from '@tidemark/coordinators';
import {
  encodeUtf8,
  failure,
  type BrokerId,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type TopicName,
} from '@tidemark/core';
import { BatchBuilder } from '@tidemark/record';
import { batch, codecs, ReplicaNode } from '../../replica/test/replica-node.ts';

interface Request {
  readonly sentAtMs: number;
  readonly records: readonly { readonly dueMs: number }[];
}

describe('sending scheduled records to __schedules', () => {
  const address = { topic: 't' as TopicName, topicId: undefined, partition: 0 as PartitionIndex };
  let node: ReplicaNode;
  let forwarder: ScheduleForwarder;
  let send: (call: unknown, request: Request) => Promise<unknown>;
  let errors: string[];

  beforeEach(async () => {
    node = await ReplicaNode.start();
    errors = [];
    forwarder = new ScheduleForwarder({
      clock: node.clock,
      codecs,
      maxWaitingRecords: 1_000,
      maxOwnedRecords: 1_000,
      schedules: {
        send: ((call: unknown, request: Request) => send(call, request)) as ScheduleClient['send'],
        ensureTopic: () => Promise.resolve(undefined),
      },
      onError: (cause) => errors.push((cause as Error).message),
      onFatal: (cause) => {
        throw cause;
      },
    });
    // Without admission and retention floor.
    node.replicas.followLeaderships({
      began: () => undefined,
      ended: () => undefined,
      scheduled: (...all) => forwarder.scheduled(...all),
    });
    await node.createTopic('t');
  });
  afterEach(async () => {
    forwarder.close();
    await node.close();
  });

  function later(): Uint8Array {
    const builder = new BatchBuilder({ capacityBytes: 100 });
    const delay = { key: 'tidemark.delay.ms', value: encodeUtf8('1000') };
    builder.append(node.clock.wallMs(), null, encodeUtf8('later'), [delay]);
    return builder.build();
  }

  it('is repeated, and requests about these records fail with the reason', async () => {
    send = () => Promise.resolve(failure('COORDINATOR_NOT_AVAILABLE', 'it needs 3 brokers'));
    await node.produce('t', later());
    const partition = node.replicas.findPartition(address);
    if ('error' in partition) throw new Error(partition.message);
    const accepted = await node.clock.settle(forwarder.accepted(partition, 1 as Offset, 1_000));
    expect(accepted?.message).to.contain('t-0').and.to.contain('it needs 3 brokers');
  });

  it('does not shorten a delay when the clock is set while earlier records wait', async () => {
    const accepted = { leaderEpoch: -1 as LeaderEpoch, offset: -1 as Offset };
    const sent: Request[] = [];
    let isAvailable = false;
    send = (_, request) => {
      sent.push(request);
      return Promise.resolve(isAvailable ? { accepted } : failure('COORDINATOR_NOT_AVAILABLE'));
    };
    await node.produce('t', later());
    await node.clock.advance(600);
    await node.produce('t', later());
    isAvailable = true;
    node.clock.jumpWall(86_400_000);
    await node.clock.advance(2_000);
    const { sentAtMs, records } = sent.at(-1)!;
    const [first, second] = records.map(({ dueMs }) => dueMs - sentAtMs);
    expect(second! - first!, 'the second record was appended 600 ms later').to.be.closeTo(600, 5);
  });

  it('does not count a delay from a failed append at the same offset', async () => {
    const sent: Request[] = [];
    send = (_, request) => {
      sent.push(request);
      return Promise.resolve({ accepted: { leaderEpoch: -1, offset: -1 } });
    };
    node.disk.inject({ error: 'ENOSPC', operation: 'write', path: (path) => path.includes('t-0/0') });
    expect((await node.produce('t', later())).failure?.error).to.equal('KAFKA_STORAGE_ERROR');
    await node.clock.advance(5_000);
    expect((await node.produce('t', later())).failure).to.equal(undefined);
    await node.clock.advance(100);
    const { sentAtMs, records } = sent.at(-1)!;
    expect(records[0]!.dueMs - sentAtMs).to.be.closeTo(1_000, 50);
  });

  it('reports records that were deleted before', async () => {
    const response: ScheduleCallResponse<'accept'> = {
      accepted: { leaderEpoch: -1 as LeaderEpoch, offset: -1 as Offset },
      waitingCount: 0,
    };
    let resume = (_response: ScheduleCallResponse<'accept'>): void => undefined;
    const waiting = new Promise<ScheduleCallResponse<'accept'>>((resolve) => {
      resume = resolve;
    });
    // The first request asks for the last accepted position.
    let requested = 0;
    send = () => (++requested === 1 ? Promise.resolve(response) : waiting);
    await node.produce('t', later());
    await node.clock.advance(10);
    await node.produce('t', later());
    await node.produce('t', later());
    await node.clock.settle(node.replicas.deleteRecords([{ address, beforeOffset: 3 as Offset }], 1_000));
    resume(response);
    await node.clock.advance(10);
    expect(errors).to.have.length(1);
    expect(errors[0]).to.contain('offsets 1 to 2 were deleted');
  });

  it('does not report records that were accepted and then deleted', async () => {
    send = () => Promise.resolve({ accepted: { leaderEpoch: -1, offset: -1 } });
    const topicId = await node.createTopic('u', { replicas: [1, 2], isr: [1] });
    const changeIsr = (...isr: number[]): void => {
      node.change({
        type: 'partitionChange',
        topicId,
        partition: 0 as PartitionIndex,
        leader: undefined,
        isr: isr as BrokerId[],
      });
    };
    await node.produce('u', later());
    await node.produce('u', batch('now'));
    const deleted = { address: { ...address, topic: 'u' as TopicName }, beforeOffset: undefined };
    await node.clock.settle(node.replicas.deleteRecords([deleted], 1_000));
    // More batches than the log remembers, none of which is committed.
    changeIsr(1, 2);
    for (let count = 0; count < 8; count++) await node.produce('u', later(), 'leader');
    changeIsr(1);
    await node.clock.advance(10);
    expect(errors).to.deep.equal([]);
  });
});
