// Results, events and flows with ACLs, and in a namespace.
import { connect } from '@tidemark/client';
import { expect } from 'chai';
import { NamespaceBroker } from '../namespaces/namespace-broker.ts';

const failureOf = (promise: Promise<unknown>): Promise<string> => promise.then(() => 'no error', String);

describe('the results of a queue with ACLs @extended', () => {
  let broker: NamespaceBroker;

  before(async () => {
    broker = await NamespaceBroker.start({
      'authorizer.class.name': 'StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    });
  });
  after(() => broker.stop());

  for (const [namespace, denied] of [
    ['shop', 'salaries'],
    ['bank', 'salaries-job-events'],
  ] as const) {
    it(`reach neither a listener nor the parent of a user who may not read ${denied}`, async () => {
      const { brokers, ...options } = await broker.create(namespace);
      const tidemark = broker.own(connect(brokers, options));
      const [reports, salaries] = [tidemark.queue('reports'), tidemark.queue('salaries')];
      const workers = [
        salaries.process(() => 100),
        reports.process(async (job) => (await job.children())[0]!.result),
      ];
      const addFlow = () =>
        tidemark.addFlow({ queue: reports, children: [{ queue: salaries, id: `of ${++count}` }] });
      let count = 0;
      expect(await reports.wait((await addFlow()).id)).to.equal(100);
      await Promise.all(workers.map((worker) => worker.close()));

      await broker.operator.security.createAcls([
        {
          resourceType: 'topic',
          resourceName: `${namespace}.${denied}`,
          patternType: 'literal',
          principal: `User:${namespace}`,
          host: '*',
          operation: 'read',
          permission: 'deny',
        },
      ]);
      const calls = [
        () => salaries.wait('of 1'),
        () => salaries.find('of 1'),
        () => salaries.list('completed'),
        () => salaries.events().ready,
        addFlow,
      ];
      for (const call of calls)
        expect(await failureOf(call()), String(call)).to.contain('AUTHORIZATION_FAILED');
      expect(await reports.list('waiting-children')).to.deep.equal([]);
    });
  }
});
