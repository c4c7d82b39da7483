// A bound queue whose worker lacks permissions on the bound topic.
import { connect } from '@tidemark/client';
import { expect } from 'chai';
import { until } from '../../eventually.ts';
import { NamespaceBroker } from '../namespaces/namespace-broker.ts';

describe('a bound queue with ACLs @extended', () => {
  let broker: NamespaceBroker;

  before(async () => {
    broker = await NamespaceBroker.start({
      'authorizer.class.name': 'StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    });
  });
  after(() => broker.stop());

  it('keeps working, reports what is missing, and reads the topic once that is allowed', async () => {
    const { brokers, ...options } = await broker.create('shop');
    const { operator } = broker;
    const deny = (operation: string) => ({
      resourceType: 'topic',
      resourceName: 'shop.events',
      patternType: 'literal',
      principal: 'User:shop',
      host: '*',
      operation,
      permission: 'deny',
    });
    await operator.topics.create({
      name: 'shop.events',
      configs: { 'share.retention.groups': 'shop.audit' },
    });
    await operator.security.createAcls([deny('alter-configs')]);
    const errors: string[] = [];
    const tidemark = broker.own(
      connect(brokers, { ...options, onError: (error) => errors.push(String(error)) }),
    );
    const queue = tidemark.queue('mails');
    expect(await queue.bind('events', '#').catch(String)).to.include('keep unfinished jobs');
    await operator.groups.bind('shop.mails', 'shop.events', '#');
    await tidemark.topic('events').send('routed');

    await operator.security.createAcls([deny('all')]);
    const done: unknown[] = [];
    queue.process(({ data }) => done.push(data));
    await queue.add('own');
    await until(() => done.length === 1);
    expect(errors.join()).to.include('may not read 1 of the topics').and.not.include('events');
    await operator.security.deleteAcls(deny('all'));
    await until(() => done.length === 2);
    expect(done).to.deep.equal(['own', 'routed']);
  });
});
