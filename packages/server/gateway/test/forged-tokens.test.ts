// Any client can build a token with a valid checksum. The fixture fails if one of them ends a broker.
import { expect } from 'chai';
import {
  consumerToken,
  decodeDelivery,
  encodeDelivery,
  jobDeliveryId,
  sealToken,
  watcherToken,
  workerToken,
} from '@tidemark/api';
import { encodeUtf8, parseStreamMember } from '@tidemark/core';
import { queueService, recordService } from '@tidemark/grpc';
import { callerScenario, write, type ClientFixture } from '@tidemark/simulation/fixtures';
import { ProducerSession } from '../../../engine/api/src/requests/records/producer-session.ts';
import { readerToken } from '../src/records/read-plan.ts';

const INT32 = 2 ** 31 - 1;
const INT53 = Number.MAX_SAFE_INTEGER;
const TEXTS = ['', '\0', 'é'.repeat(40_000)];

const clusterId = ({ hosts }: ClientFixture): string => hosts[0]!.node!.serving!.node.clusterId;

describe('a forged token @extended', () => {
  callerScenario('of a reader ends no broker', async (ann, fixture) => {
    await ann.produce('in', 'a', 'b');
    for (const follow of [false, true]) {
      const progress = readerToken.decode(
        clusterId(fixture),
        '',
        (await ann.read({ topic: 'in', follow })).token,
      );
      for (const offset of [0, 4, INT53])
        for (const leaderEpoch of [-1, 0, INT32])
          for (const [length, recordCount] of [
            [0, 0],
            [INT53, 0],
            [2, INT53],
          ] as const) {
            const ranges = [{ partition: 0, offset, leaderEpoch, length }];
            const resumeToken = readerToken.encode(clusterId(fixture), { ...progress, recordCount, ranges });
            ann.open(recordService.ReadRecords, { topic: 'in', follow, resumeToken });
          }
    }
    await fixture.pause(2_000);
  });

  callerScenario('of a producer ends no broker, and its sequence wraps around', async (ann, fixture) => {
    const run = async (resumeToken: Uint8Array, resendCount: number, ...values: string[]) => {
      const writes = values.map((value) => ({ write: write('in', value, value) }));
      const opened = ann.open(
        recordService.ProduceRecordStream,
        { start: { topics: ['in'], resumeToken, resendCount } },
        ...writes,
      );
      opened.stream.end();
      await fixture.until(() => opened.end);
      return opened;
    };
    const forge = async (sequence: number, notBeforeMs?: number) => {
      const { responses } = await run(new Uint8Array(), 0);
      const session = ProducerSession.decode(responses[0]!.started!.resumeToken.subarray(5))!;
      for (const { sequences } of session.topics.values()) sequences.set(0, sequence);
      session.notBeforeMs = notBeforeMs ?? session.notBeforeMs;
      return sealToken('producer', clusterId(fixture), session.encode());
    };
    // In a topic that was created again, a producer from an earlier block of IDs can begin with any sequence.
    await ann.produce('in', 'old');
    await fixture.admin.topics.deleteMany(['in']);
    await fixture.admin.topics.create({ name: 'in', partitions: 1 });
    await fixture.pause(200);
    const token = await forge(INT32 - 2);
    expect((await run(token, 0, 'a', 'b')).end).to.equal('OK');
    expect((await run(token, 3, 'a', 'b', 'c')).end).to.equal('OK');
    expect((await fixture.values('in')).join('')).to.equal('aabbcc');
    for (const sequence of [0, INT32, INT32 + 1])
      for (const notBeforeMs of [0, 2 ** 48])
        for (const resendCount of [0, 1, INT32])
          await run(await forge(sequence, notBeforeMs), resendCount, 'x');
  });

  callerScenario('of a consumer ends no broker', async (ann, fixture) => {
    await ann.produce('in', 'a', 'b');
    const { token, held } = await ann.consume(2);
    const member = consumerToken.decode(clusterId(fixture), '', token);
    const changes = TEXTS.flatMap((text) => [{ groupId: text }, { instanceId: text }, { memberId: text }]);
    for (const change of [{ brokerId: INT32 }, ...changes]) {
      const forged = { ...member, ...change };
      const resumeToken = consumerToken.encode(clusterId(fixture), forged);
      await ann.call(
        recordService.CommitTransaction,
        { consumed: { resumeToken, deliveryIds: [held[0]!.deliveryId] } },
        2_000,
      );
      ann.open(recordService.ConsumeRecords, {
        join: { group: forged.groupId, topics: ['in'], resumeToken },
      });
    }
    await fixture.pause(2_000);
  });

  callerScenario(
    'in a delivery ID ends no broker, and a stream skips no record for it',
    async (ann, fixture) => {
      await ann.produce('in', 'a', 'b');
      const changes = [
        { partition: INT32 },
        { leaderEpoch: INT32 },
        ...[-1, 0, INT32].map((leaderEpoch) => ({ leaderEpoch, offset: INT53 - 1 })),
      ];
      for (const [at, change] of changes.entries()) {
        const group = `step-${at}`;
        const step = await ann.consume(2, { group });
        const deliveryIds = [encodeDelivery({ ...decodeDelivery('', step.held[0]!.deliveryId), ...change })];
        const join = { group, topics: ['in'], resumeToken: step.token, processedDeliveryIds: deliveryIds };
        const { stream, responses } = ann.open(recordService.ConsumeRecords, { join });
        await fixture.pause(300);
        stream.write({ acknowledge: { deliveryIds } });
        await fixture.pause(300);
        expect((await fixture.admin.groups.listOffsets(group))[0]!.offset).to.equal(0);
        const { resumeToken } = responses[0]!.joined!;
        await ann.call(recordService.CommitTransaction, { consumed: { resumeToken, deliveryIds } }, 2_000);
        step.open(ann.address);
      }
      await fixture.pause(2_000);
    },
  );

  callerScenario('of a worker or a watcher ends no broker', async (ann, fixture) => {
    const changes = [
      { offset: INT53 },
      { partition: INT32 },
      { deliveryCount: 0 },
      { deliveryCount: INT32 },
      { startedAtMs: 0 },
      { startedAtMs: INT53 },
      { timeoutMs: 0 },
      { timeoutMs: INT32 },
      ...['Infinity', '-1e300', 'x'].map((timestamp) => ({ timestamp })),
      ...TEXTS.map((requesterId) => ({ request: { requesterId, expiresAtMs: INT53 } })),
    ];
    const queue = 'jobs';
    const scope = `${clusterId(fixture)} ${queue}`;
    const data = encodeUtf8('1');
    await fixture.admin.queues.create(queue, { partitions: 1 });
    for (const change of changes)
      for (const outcome of [{ completed: { value: data } }, { failed: { error: 'no' } }]) {
        await ann.call(queueService.AddJobs, { queue, jobs: [{ data }] });
        const { responses } = ann.open(queueService.ProcessJobs, { start: { queue } });
        await fixture.until(() => responses[1]);
        const { resumeToken } = responses[0]!.started!;
        const { ownerId } = parseStreamMember(workerToken.decode(scope, '', resumeToken).memberId)!;
        const job = jobDeliveryId.decode(ownerId, '', responses[1]!.job!.deliveryId);
        const deliveryId = jobDeliveryId.encode(ownerId, { ...job, ...change });
        const resume = { resumeToken, streamNumber: INT32, deliveryIds: [deliveryId] };
        const update = { reports: [{ deliveryId, progress: data }], results: [{ deliveryId, ...outcome }] };
        ann.open(queueService.ProcessJobs, { start: { queue, slots: 0, resume } }, { update });
        await fixture.pause(100);
      }
    const { responses } = ann.open(queueService.WatchJobs, { queue });
    await fixture.until(() => responses[0]);
    const [, topicId] = watcherToken.decode(`${scope} `, '', responses[0]!.resumeToken).split('.');
    for (const position of [...TEXTS, '0.x', `999999999999999.${topicId}`, `1.${topicId}.999999999`])
      ann.open(queueService.WatchJobs, { queue, resumeToken: watcherToken.encode(`${scope} `, position) });
    await fixture.pause(2_000);
  });
});
