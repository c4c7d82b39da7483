import { expect } from 'chai';
import { brokerConfigs, Config } from '@tidemark/config';
import { COMPARED_SETTINGS, settingText } from '../src/brokers/broker-settings.ts';

describe('the stored settings of a broker', () => {
  // A broker leaves out the settings that have these values. If one changed, a new controller would misread
  // what older brokers were started with. Such a change needs a new `metadata.version`.
  it('rely on the built-in defaults of 0.2.0', () => {
    const config = new Config(brokerConfigs, new Map());
    const defaults = COMPARED_SETTINGS.map((name) => [name, settingText(config, name)]);
    expect(Object.fromEntries(defaults)).to.include({
      'log.retention.ms': '604800000',
      'log.retention.bytes': 'Infinity',
      'log.cleanup.policy': 'delete',
      'log.cleaner.delete.retention.ms': '86400000',
      'log.cleaner.min.compaction.lag.ms': '0',
      'log.backup.enable': 'true',
      'flush.policy': 'ack',
      'log.flush.interval.messages': 'Infinity',
      'log.flush.interval.ms': 'Infinity',
      'min.insync.replicas': '',
      'unclean.leader.election.enable': 'false',
      'offsets.retention.minutes': '10080',
      'producer.id.expiration.ms': '86400000',
      'transactional.id.expiration.ms': '604800000',
      'transaction.prepared.max.age.ms': '86400000',
      'message.max.bytes': '1048588',
      'log.message.timestamp.before.max.ms': 'Infinity',
      'log.message.timestamp.after.max.ms': '3600000',
      'group.min.session.timeout.ms': '6000',
      'group.max.session.timeout.ms': '1800000',
      'group.share.delivery.count.limit': '5',
      'group.share.record.lock.duration.ms': '30000',
      'transaction.max.timeout.ms': '900000',
      'transaction.two.phase.commit.enable': 'true',
      'log.message.timestamp.type': 'CreateTime',
      'log.cleaner.enable': 'true',
      'authorizer.class.name': '',
      'allow.everyone.if.no.acl.found': 'false',
      'super.users': '',
      'trusted.proxies': '',
      'sasl.enabled.mechanisms': 'SCRAM-SHA-256,SCRAM-SHA-512',
      'sasl.oauthbearer.expected.audience': '',
      'sasl.oauthbearer.expected.issuer': '',
      'sasl.oauthbearer.sub.claim.name': 'sub',
      'remote.log.storage.url': '',
      'remote.log.storage.s3.endpoint': '',
      'remote.backup.secret': 'false',
    });
  });
});
