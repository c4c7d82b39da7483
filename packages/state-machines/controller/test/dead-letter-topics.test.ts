import { expect } from 'chai';
import type { Owner } from '@tidemark/codec';
import { DEAD_LETTER_TOPIC_CONFIG as SETTING } from '@tidemark/config';
import { imageEntries, imageFromEntries, type ConfigResource } from '@tidemark/controller';
import { isFailure } from '@tidemark/core';
import { TestCluster } from './cluster.ts';

const GROUP: ConfigResource = { type: 'group', name: 'workers' };
const client = (name: string): Owner => ({ principal: `User:${name}`, host: '10.0.0.1', clientId: 'app' });

describe('the dead-letter topic of a group', () => {
  let cluster: TestCluster;
  beforeEach(() => {
    cluster = TestCluster.withBrokers(1);
    create('ann');
  });

  function create(user: string): void {
    const topic = {
      name: 'dead',
      partitionCount: 1,
      replicationFactor: 1,
      assignments: [],
      configs: new Map<string, string>(),
    };
    cluster.must({ type: 'createTopics', topics: [topic], validateOnly: false, creator: `User:${user}` });
  }

  function alter(user: string, name: string, value: string | undefined, resource = GROUP): string {
    const resources = [{ resource, changes: [{ name, value }] }];
    const [result] = cluster.must({
      type: 'alterConfigs',
      resources,
      validateOnly: false,
      owner: client(user),
    }).resources;
    return result!.ok ? 'ok' : result!.error;
  }

  const owner = (): string | undefined => cluster.image.deadLetterOwner('workers')?.owner.principal;
  const isChosen = (): boolean =>
    cluster.image.deadLetterOwner('workers')?.topicId === cluster.image.topicByName('dead')!.id;

  it('is owned by the client that has set it last', () => {
    alter('ann', SETTING, 'dead');
    alter('bob', 'share.delivery.count.limit', '3');
    expect(alter('bob', SETTING, 'missing')).equal('INVALID_CONFIG');
    expect(owner()).equal('User:ann');
    alter('bob', SETTING, 'dead');
    const stored = imageFromEntries([...imageEntries(cluster.image)]);
    expect(!isFailure(stored) && stored.deadLetterOwner('workers')?.owner).deep.equal(client('bob'));
    cluster.must({
      type: 'alterConfigs',
      resources: [{ resource: GROUP, changes: [] }],
      validateOnly: false,
      replaced: [GROUP],
    });
    expect(owner()).equal(undefined);
  });

  it('stays the chosen one only if its owner creates it again', () => {
    alter('ann', SETTING, 'dead');
    const outcomes = ['bob', 'ann', 'bob'].map((user) => {
      cluster.must({ type: 'deleteTopics', topics: [{ name: 'dead' }] });
      create(user);
      return isChosen();
    });
    expect(outcomes).deep.equal([false, true, false]);
    alter('ann', SETTING, 'dead');
    expect(isChosen()).equal(true);
  });

  it('cannot be changed to compaction while it is used', () => {
    const topic: ConfigResource = { type: 'topic', name: 'dead' };
    alter('ann', SETTING, 'dead');
    expect(alter('ann', 'cleanup.policy', 'delete,compact', topic)).equal('INVALID_CONFIG');
    expect(alter('ann', 'cleanup.policy', 'delete', topic)).equal('ok');
    alter('ann', SETTING, undefined);
    expect(alter('ann', 'cleanup.policy', 'compact', topic)).equal('ok');
  });
});
