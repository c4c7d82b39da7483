// Every call of the public API gives its memory back, however and whenever it ends.
import { expect } from 'chai';
import { encodeUtf8 } from '@tidemark/core';
import { queueService, recordService } from '@tidemark/grpc';
import {
  callerScenario,
  contextsOf,
  fillShare,
  memoryInUse,
  PlainCaller,
  write,
} from '@tidemark/simulation/fixtures';

const queue = 'jobs';
const data = encodeUtf8('1');
const large = write('in', 'x'.repeat(3_000));

/** Begins one call of each kind, and returns the streams that take further requests. */
function beginCalls(caller: PlainCaller, timeoutMs: number) {
  const { name } = caller.process;
  const liveness = { clientTimeoutMs: 3_000 };
  void caller.call(recordService.ProduceRecords, large, timeoutMs);
  void caller.call(
    recordService.CommitTransaction,
    { writes: [large], sequence: { transactionalId: name } },
    timeoutMs,
  );
  void caller.call(queueService.AddJobs, { queue, jobs: [{ data }] }, timeoutMs);
  caller.open(recordService.ReadRecords, { topic: 'in', follow: true });
  caller.open(queueService.WatchJobs, { queue });
  caller.open(queueService.WaitForJob, { queue, id: 'later' });
  const worker = caller.open(queueService.ProcessJobs, { start: { queue, liveness } });
  worker.stream.on('data', ({ job }) => {
    const completed = { value: data, records: [{ topic: 'out', value: data }] };
    if (job) worker.stream.write({ update: { results: [{ deliveryId: job.deliveryId, completed }] } });
  });
  return [
    worker,
    caller.open(recordService.ConsumeRecords),
    caller.open(recordService.ConsumeRecords, {
      join: { group: name, topics: ['in'], minUnacknowledged: 200, liveness },
    }),
    caller.open(
      recordService.ProduceRecordStream,
      { start: { topics: ['in'], liveness } },
      { write: large },
      { write: large },
    ),
  ].map(({ stream }) => stream);
}

describe('the memory of calls @extended', () => {
  for (const trouble of [
    'nothing',
    'exhausted memory',
    'a quota',
    'a deletion',
    'an isolated broker',
  ] as const)
    callerScenario(`returns to zero after every ending, with ${trouble} in the way`, async (ann, fixture) => {
      const { admin } = fixture;
      await admin.queues.create(queue, { partitions: 1 });
      await ann.call(queueService.AddJobs, { queue, jobs: [{ data, id: 'later', delayMs: 1e6 }] });
      await ann.produce('in', ...Array.from({ length: 100 }, (_, at) => `${at}`));
      await ann.commit(await ann.consume(1), 1);
      const releases =
        trouble === 'exhausted memory' ? [fillShare(fixture, 'read'), fillShare(fixture, 'write')] : [];
      const callers = [ann];
      for (const ending of ['cancel', 'half-close', 'invalid', 'reset', 'silence'] as const)
        for (const delayMs of ending === 'silence' ? [3_000] : [3, 12, 40, 300]) {
          const caller = new PlainCaller(fixture, `gateway-${ending}-${delayMs}`);
          const user = caller.process.name;
          callers.push(caller);
          if (trouble === 'a quota')
            await admin.security.alterQuotas({ user }, { producer_byte_rate: 500, consumer_byte_rate: 500 });
          const streams = beginCalls(caller, ending === 'cancel' ? delayMs : 30_000);
          fixture.main.clock.after(delayMs, () => {
            if (ending === 'reset') fixture.network.reset(user);
            for (const stream of streams) {
              if (ending === 'cancel') stream.cancel();
              else if (ending === 'half-close') stream.end();
              else if (ending === 'invalid') stream.write({});
            }
          });
        }
      await fixture.pause(30);
      if (trouble === 'a deletion')
        await Promise.allSettled([admin.topics.deleteMany(['in']), admin.queues.delete(queue)]);
      if (trouble === 'an isolated broker') fixture.isolateBroker(fixture.hosts[0]!);
      await fixture.pause(4_000);
      for (const { process } of callers) process.kill();
      await fixture.pause(500);
      for (const release of releases) release();
      // The idle clients of QueueService stay for a minute.
      await fixture.pause(60_000);
      const owners = () =>
        contextsOf(fixture).flatMap(({ memory }) =>
          [...memory.owners.keys()].filter((name) => name.includes('gateway-')),
        );
      await fixture.until(() => owners().length === 0).catch(() => undefined);
      expect([...owners(), ...memoryInUse(fixture)]).to.deep.equal([]);
    });
});
