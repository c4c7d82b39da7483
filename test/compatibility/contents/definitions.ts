// Metadata besides topics and queues: users, ACLs, quotas, namespaces, bindings, and the settings of brokers
// and groups.
import { expect } from 'chai';
import type { Content } from '../content.ts';
import { DAY_MS } from '../fixture-node.ts';

const aclFor = (resourceName: string, patternType: string, permission: string) => ({
  resourceType: 'topic',
  resourceName,
  patternType,
  principal: 'User:ann',
  host: '*',
  operation: 'describe',
  permission,
});
const ACLS = [aclFor('secured-', 'prefixed', 'allow'), aclFor('secured-hidden', 'literal', 'deny')];

export const access: Content = {
  name: 'users, a rotated password, ACLs and quotas',
  since: '0.1.0',
  isInBucket: true,
  async write({ admin: { security, topics } }) {
    await topics.createMany(['secured-visible', 'secured-hidden'].map((name) => ({ name, partitions: 1 })));
    for (const user of ['ann', 'removed']) await security.upsertCredential({ user, password: 'old' });
    await security.rotatePassword({ user: 'ann', password: 'new', overlapMs: DAY_MS });
    await security.deleteCredential('removed', 'SCRAM-SHA-256');
    await security.createAcls([...ACLS, aclFor('removed', 'literal', 'allow')]);
    await security.deleteAcls({ resourceName: 'removed' });
    await security.alterQuotas({ user: 'ann' }, { producer_byte_rate: 5_000_000 });
    await security.alterQuotas({ ip: '192.0.2.1' }, { connection_creation_rate: 10 });
  },
  async check(node) {
    const { security } = node.admin;
    for (const password of ['old', 'new'])
      expect(await node.logIn('ann', password).topics.listNames()).to.deep.equal(['secured-visible']);
    expect((await security.describeCredentials()).map(({ user }) => user)).not.to.include('removed');
    expect(await security.describeAcls({ principal: 'User:ann' })).to.have.deep.members(ACLS);
    const quotas = await security.describeQuotas();
    expect(quotas.map(({ user, ip, values }) => [user ?? ip, values])).to.have.deep.members([
      ['ann', { producer_byte_rate: 5_000_000 }],
      ['192.0.2.1', { connection_creation_rate: 10 }],
    ]);
  },
};

const SHOP = {
  users: ['shop-api'],
  topicDefaults: { 'retention.ms': `${30 * DAY_MS}` },
  groupDefaults: { 'share.delivery.count.limit': '7' },
};

export const namespaces: Content = {
  name: 'a namespace with a user, limits and defaults',
  since: '0.1.0',
  isInBucket: true,
  async write({ admin }) {
    await admin.namespaces.create('shop', { ...SHOP, limits: { maxPartitions: 10 }, allowAnonymous: true });
    await admin.security.upsertCredential({
      user: 'shop-api',
      password: 'secret',
      mechanism: 'SCRAM-SHA-512',
    });
    await admin.topics.create({ name: 'shop.orders', partitions: 1 });
  },
  async check(node) {
    expect(await node.admin.namespaces.describe('shop'))
      .to.deep.include(SHOP)
      .and.nested.include({ 'limits.maxPartitions': 10 });
    expect(await node.logIn('shop-api', 'secret', 'SCRAM-SHA-512').topics.listNames()).to.deep.equal([
      'shop.orders',
    ]);
  },
};

const BINDINGS = [
  { type: 'direct', key: 'refund' },
  { type: 'topic', pattern: '*.paid' },
  { type: 'headers', selector: "tier = 'gold'" },
] as const;

export const routing: Content = {
  name: 'bindings, and a topic for unroutable records',
  since: '0.1.0',
  async write(node) {
    const { topics, groups } = node.admin;
    await topics.create({ name: 'unroutable', partitions: 1 });
    await topics.create({
      name: 'routed',
      partitions: 1,
      configs: { 'unroutable.topic.name': 'unroutable' },
    });
    await node.tidemark.queue('bound', { partitions: 1 }).bind('routed', [...BINDINGS, 'removed']);
    await groups.unbind('bound', 'routed', 'removed');
    for (const routingKey of ['order.paid', 'removed'])
      await node.plain.send({ topic: 'routed', routingKey, value: JSON.stringify(routingKey) });
    await node.readUntil('unroutable', '"removed"');
  },
  async check(node) {
    const [bound] = await node.admin.groups.listBindings({ groupId: 'bound', topic: 'routed' });
    expect(bound!.bindings).to.have.deep.members([...BINDINGS]);
    const waiting = await node.tidemark.queue('bound').list('waiting');
    expect(waiting.map(({ data }) => data)).to.deep.equal(['order.paid']);
    await node.plain.send({ topic: 'routed', routingKey: 'other', value: 'new' });
    expect(await node.valuesUntil('unroutable', 'new')).to.deep.equal(['"removed"', 'new']);
  },
};

const SETTINGS = [
  [{ type: 'broker', name: '' }, 'message.max.bytes', '2000000'],
  [{ type: 'group', name: 'configured' }, 'share.delivery.count.limit', '9'],
] as const;

export const settings: Content = {
  name: 'settings of the brokers and of a group',
  since: '0.1.0',
  isInBucket: true,
  async write({ admin }) {
    for (const [resource, name, value] of SETTINGS)
      await admin.configs.alter({ resource, changes: { [name]: value } });
  },
  async check({ admin }) {
    for (const [resource, name, value] of SETTINGS)
      expect((await admin.configs.describeMany([resource], [name]))[0]!.entries[0]).to.include({
        name,
        value,
      });
  },
};

export const level: Content = {
  name: 'metadata.version 5, at which the metadata has the settings of each broker',
  since: '0.2.0',
  // A new cluster starts at the highest level, and its broker reports its settings by itself.
  write: () => Promise.resolve(),
  async check({ admin }) {
    const { features } = await admin.cluster.describe();
    expect(features.find(({ name }) => name === 'metadata.version')?.level).to.be.at.least(5);
  },
};
