// Jobs that use the ID of an earlier one, and jobs that are dropped because they do so by mistake.
import { expect } from 'chai';
import { connect, Producer, UnrecoverableError, type Tidemark } from '@tidemark/client';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

const scenario =
  (body: (tidemark: Tidemark, fixture: ClientFixture, errors: string[]) => Promise<void>) =>
  (): Promise<void> =>
    ClientFixture.run(
      async (fixture) => {
        const { brokers, clock, random, transport } = fixture.process('application').options;
        const errors: string[] = [];
        const tidemark = connect(brokers, {
          clock,
          random,
          transport,
          onError: (error) => void errors.push(String(error)),
        });
        await body(tidemark, fixture, errors);
        await tidemark.close();
      },
      { maxEvents: 500_000 },
    );

const id = 'import';

describe('a job with a taken ID @extended', () => {
  it(
    'is reported when a commit drops it',
    scenario(async (tidemark, fixture, errors) => {
      const queue = tidemark.queue('jobs');
      await queue.add(0, { id });
      const added = await tidemark.transaction((transaction) =>
        Promise.all([
          queue.add(1, { id, transaction }),
          tidemark.addFlow({ queue, id }, { transaction }),
          queue.add(1, { delay: '1h', transaction }),
        ]),
      );
      expect(added.map(({ isDuplicate }) => isDuplicate)).to.deep.equal([true, true, false]);
      queue.process(({ transaction }) => void queue.add(1, { id, transaction }));
      await queue.wait(id);
      expect((await queue.find(id))!.logs[0]!.line).to.include('"import" in jobs');
      await tidemark.topic('orders').send(1);
      tidemark.topic('orders').process('adders', ({ transaction }) => queue.add(1, { id, transaction }));
      await fixture.until(() => errors.length === 2);
      for (const error of errors) expect(error).to.match(/DUPLICATE_RESOURCE.*"import" in jobs/);
    }),
  );

  for (const [deduplicationWindow, partitions] of [
    [0, 1],
    [3_600_000, 3],
  ] as const) {
    it(
      `succeeds the job that adds it, with ${partitions} partitions`,
      scenario(async (tidemark, _fixture, errors) => {
        const queue = tidemark.queue('jobs', { deduplicationWindow, partitions });
        const parts = tidemark.queue('parts');
        await queue.add(0, { id });
        const [result, events] = [queue.wait(id), queue.events({ id })];
        const after = await events.ready;
        parts.process(() => undefined);
        queue.process(async ({ revision, transaction }) => {
          const next = { id, revision: revision + 1, key: `${revision}` };
          if (revision === 2)
            await tidemark.addFlow({ queue, ...next, children: [{ queue: parts }] }, { transaction });
          else if (revision < 5) await queue.add(0, { ...next, delay: 100 * (revision % 2), transaction });
          return revision;
        });
        expect([await result, await queue.wait(id), errors]).to.deep.equal([5, 5, []]);
        expect(await queue.find(id)).to.include({ state: 'completed', revision: 5 });
        for (const listener of [events, queue.events({ id, after })]) {
          const results: unknown[] = [];
          for await (const event of listener) results.push(event.type === 'completed' && event.result);
          expect(results).to.deep.equal([0, 1, 2, 3, 4, 5]);
        }
      }),
    );
  }

  it(
    'follows a dead job once, however often it is added',
    scenario(async (tidemark, fixture) => {
      const queue = tidemark.queue<string>('jobs', { partitions: 3 });
      const correct = async (): Promise<number> => {
        const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
        const added = await Promise.all(keys.map((key) => queue.add('right', { id, revision: 1, key })));
        return added.filter(({ isDuplicate }) => isDuplicate === false).length;
      };
      await queue.add('wrong', { id });
      expect(await correct(), 'while the first job is unfinished').to.equal(0);
      queue.process(({ data }) => (data === 'right' ? data : Promise.reject(new UnrecoverableError(data))));
      expect(await failureOf(queue.wait(id))).to.include('wrong');
      expect([await correct(), await queue.wait(id), await correct()]).to.deep.equal([1, 'right', 0]);
      await fixture.restartBrokers();
      expect([await correct(), (await queue.add('wrong', { id })).isDuplicate]).to.deep.equal([0, true]);
      const [dead] = await queue.list('dead');
      expect(await failureOf(queue.resend(dead!))).to.include(`job "${id}" stays dead: a later revision`);
      expect(await queue.resendAll()).to.equal(0);
      expect([await queue.discard(id), await queue.wait(id)]).to.deep.equal([true, 'right']);
      expect([await queue.discard(id), await queue.list('dead')]).to.deep.equal([false, []]);
    }),
  );

  it(
    'is added once if two partitions claim its revision',
    scenario(async (tidemark, fixture) => {
      const queue = tidemark.queue('jobs', { partitions: 3 });
      const worker = queue.process(() => undefined);
      await queue.wait((await queue.add(0)).id);
      const producers = [0, 1].map(() => new Producer(fixture.main.options));
      const send = (partition: number, own: string, revision: number) =>
        producers[partition]!.send({
          topic: 'jobs',
          partition,
          value: '0',
          headers: { 'tidemark.job.id': own, 'tidemark.job.revision': `${revision}` },
        });
      const { partitions } = await fixture.admin.topics.describe('jobs');
      const leaders = partitions.map(({ leaderId }) => fixture.hosts.find((host) => host.id === leaderId)!);
      // Partition 0 has the finished job. It has asked partition 1, and still waits for partition 2, when the
      // rival arrives.
      fixture.slowDown(leaders[2]!, leaders[0]!, 20);
      for (let laterMs = 1; laterMs <= 16; laterMs *= 2) {
        const own = `${laterMs} ms`;
        await send(0, own, 0);
        await queue.wait(own);
        const receipts = await Promise.all([
          send(0, own, 1),
          fixture.pause(laterMs).then(() => send(1, own, 1)),
        ]);
        expect(
          receipts.filter(({ isDuplicateJob }) => isDuplicateJob),
          own,
        ).to.have.length(1);
      }
      await Promise.all([worker, ...producers].map((each) => each.close()));
    }),
  );

  it(
    'leaves the ID to its predecessor if its transaction is aborted',
    scenario(async (tidemark, fixture) => {
      const queue = tidemark.queue('jobs', { partitions: 1, deduplicationWindow: 0 });
      await queue.add(0, { id });
      const producer = new Producer({ ...fixture.main.options, config: { 'transactional.id': 'worker' } });
      const headers = {
        'tidemark.job.id': id,
        'tidemark.job.revision': '1',
        'tidemark.job.predecessor': '0:0',
      };
      const aborted = producer.transaction(async (transaction) => {
        const { isDuplicateJob = false } = await transaction.send({ topic: 'jobs', value: '1', headers });
        // The leader stores meanwhile from which offset its successor has to load the IDs.
        await fixture.pause(4_000);
        throw new Error(`duplicate: ${isDuplicateJob}`);
      });
      expect(await failureOf(aborted)).to.include('duplicate: false');
      await producer.close();
      expect(await queue.find(id)).to.include({ state: 'waiting', revision: 0 });
      await fixture.restartBrokers();
      expect(await queue.find(id)).to.include({ state: 'waiting', revision: 0 });
    }),
  );

  it(
    'continues an endless series through crashes, until it is cancelled',
    scenario(async (tidemark, fixture) => {
      const queue = tidemark.queue('jobs', { partitions: 2 });
      let last = 0;
      queue.process(({ id: own, revision, transaction }) =>
        queue.add(0, { id: own, revision: (last = revision + 1), key: `${revision}`, transaction }),
      );
      for (let round = 0; round < 8; round++) {
        last = 0;
        await queue.add(0, { id: `series ${round}` });
        const waiting = failureOf(queue.wait(`series ${round}`));
        await fixture.until(() => last > 1);
        await fixture.pause(3 * round);
        if (round % 4 === 3) await fixture.restartBrokers();
        await fixture.until(() => last > 4);
        expect(await queue.cancel(`series ${round}`)).to.equal('cancelled');
        expect(await waiting).to.include('was cancelled');
        await fixture.pause(200);
      }
      expect(await queue.counts()).to.include({ waiting: 0, active: 0, retrying: 0, dead: 0 });
    }),
  );

  it(
    'needs an ID of its own for a revision',
    scenario(async (tidemark) => {
      for (const options of [
        { revision: 1 },
        { id, revision: -1 },
        { id, revision: 1, debounce: 5 },
        { id: '@Xk3f9aQ1:3:1042:7', revision: 1 },
      ])
        expect(await failureOf(tidemark.queue('jobs').add(0, options))).to.include('INVALID_REQUEST');
    }),
  );
});
