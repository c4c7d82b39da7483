import { expect } from 'chai';
import {
  brokerConfigs,
  describeProblems,
  minInsyncReplicas,
  resolveConfig,
  topicConfigOf,
} from '@tidemark/config';
import {
  effectiveConfig,
  hasEffectiveConfigChanged,
  safestDefaults,
  settingText,
  type DataDefault,
} from '@tidemark/controller';
import { FIRST_METADATA_VERSION_LEVEL, type BrokerId } from '@tidemark/core';
import { DELAY_MS, DifferingBrokers } from './differing-brokers.ts';

const RETENTION = 'log.retention.ms';

function withData(count: number, file: string): DifferingBrokers {
  const scene = new DifferingBrokers(Array<string>(count).fill(file));
  expect(scene.create('orders', 4, Math.min(3, count))).to.equal('ok');
  return scene;
}

const valuesOf = (scene: DifferingBrokers, name: DataDefault, ids = [1, 2, 3]): readonly string[] => [
  ...new Set(ids.map((id) => settingText(scene.effective(id), name))),
];

describe('the defaults for data, while the brokers with replicas disagree', () => {
  const cases: readonly (readonly [DataDefault, safer: string, other: string, shown?: string])[] = [
    [RETENTION, '9000', '5000'],
    [RETENTION, '-1', '5000', 'Infinity'],
    ['log.retention.bytes', '-1', '5000', 'Infinity'],
    ['log.cleanup.policy', 'compact', 'compact,delete'],
    ['log.cleaner.delete.retention.ms', '9223372036854775807', '5000', 'Infinity'],
    ['log.cleaner.min.compaction.lag.ms', '9000', '0'],
    ['log.backup.enable', 'true', 'false'],
    ['flush.policy', 'ack', 'os'],
    ['log.flush.interval.ms', '100', '5000'],
    ['min.insync.replicas', '3', '2'],
    ['unclean.leader.election.enable', 'false', 'true'],
    ['offsets.retention.minutes', '9000', '1'],
    ['producer.id.expiration.ms', '9000', '5000'],
    ['transactional.id.expiration.ms', '9000', '5000'],
    ['transaction.prepared.max.age.ms', '9000000', '5000000'],
  ];
  for (const [name, safer, other, shown = safer] of cases) {
    it(`keep ${name}=${safer} from the first restart that has it until the last one that loses it`, () => {
      const scene = withData(3, `${name}=${other}`);
      scene.restart(1, `${name}=${safer}`);
      expect(valuesOf(scene, name)).to.deep.equal([shown]);
      for (const id of [2, 3]) scene.restart(id, `${name}=${safer}`);
      for (const id of [1, 2]) scene.restart(id, `${name}=${other}`);
      scene.stop(3);
      expect(valuesOf(scene, name)).to.deep.equal([shown]);
      scene.start(3, `${name}=${other}`);
      expect(valuesOf(scene, name)).to.deep.equal([other]);
    });
  }

  it('delete nothing on an unfit broker below metadata.version 5, until the last one has followed', () => {
    const scene = new DifferingBrokers(
      Array<string>(3).fill(`${RETENTION}=9000`),
      FIRST_METADATA_VERSION_LEVEL,
    );
    scene.create('orders', 4, 3);
    const file = `${RETENTION}=5000\noffsets.retention.minutes=1`;
    for (const id of [1, 2]) scene.restart(id, file);
    expect(valuesOf(scene, RETENTION)).to.deep.equal(['Infinity', '9000']);
    expect(valuesOf(scene, 'offsets.retention.minutes')).to.deep.equal(['2147483647', '10080']);
    const before = scene.image;
    scene.restart(3, file);
    expect(hasEffectiveConfigChanged(scene.image, before, 1 as BrokerId)).to.equal(true);
    expect(valuesOf(scene, RETENTION)).to.deep.equal(['5000']);
  });

  it('remove nothing if one broker deletes and another compacts', () => {
    const scene = withData(3, '');
    scene.restart(1, 'log.cleanup.policy=compact');
    expect(valuesOf(scene, 'log.cleanup.policy')).to.deep.equal(['']);
  });

  it('rank a min.insync.replicas without a value between 1 and 2', () => {
    const scene = withData(3, '');
    const required = (id: number) =>
      [2, 3].map((count) => minInsyncReplicas(topicConfigOf(scene.effective(id), new Map()), count));
    scene.restart(1, 'min.insync.replicas=1');
    expect(required(1)).to.deep.equal([1, 2]);
    scene.restart(1, 'min.insync.replicas=2');
    expect(required(2)).to.deep.equal([2, 2]);
  });

  it('protect the data of a broker that starts with a wrong value before it has reported that', () => {
    const scene = withData(3, `${RETENTION}=9000`);
    scene.stop(1);
    scene.register(1, `${RETENTION}=5000`);
    expect(valuesOf(scene, RETENTION)).to.deep.equal(['9000']);
    scene.register(1, `${RETENTION}=20000`);
    expect(valuesOf(scene, RETENTION, [1])).to.deep.equal(['20000']);
  });

  it('are computed once for each image, because brokers need them for each topic', () => {
    const { image } = withData(3, '');
    expect(safestDefaults(image)).to.equal(safestDefaults(image));
  });

  it('ignore a broker without replicas', () => {
    const scene = withData(3, `${RETENTION}=5000`);
    scene.start(4, '');
    scene.pass(DELAY_MS);
    expect(valuesOf(scene, RETENTION, [1, 2, 3, 4])).to.deep.equal(['5000']);
  });

  it('count a stopped broker until its replicas are replaced, and tell brokers of that moment', () => {
    const scene = withData(4, `${RETENTION}=9000`);
    scene.stop(4);
    for (const id of [1, 2, 3]) scene.restart(id, `${RETENTION}=5000`);
    scene.failOver();
    const before = scene.image;
    scene.pass(DELAY_MS / 2);
    expect(valuesOf(scene, RETENTION)).to.deep.equal(['9000']);
    expect(hasEffectiveConfigChanged(scene.image, before, 1 as BrokerId)).to.equal(false);
    scene.pass(DELAY_MS);
    expect(valuesOf(scene, RETENTION)).to.deep.equal(['5000']);
    expect(hasEffectiveConfigChanged(scene.image, before, 1 as BrokerId)).to.equal(true);
  });

  it('give way at once to a topic, and to a dynamic setting of all brokers, but not to that of one', () => {
    const scene = withData(3, `${RETENTION}=9000`);
    scene.restart(1, `${RETENTION}=5000`);
    expect(topicConfigOf(scene.effective(2), new Map([['retention.ms', '7']])).get('retention.ms')).to.equal(
      7,
    );
    scene.configure(2, RETENTION, '1000');
    expect(valuesOf(scene, RETENTION)).to.deep.equal(['9000']);
    scene.configure('', RETENTION, '2000');
    expect(valuesOf(scene, RETENTION)).to.deep.equal(['2000']);
  });

  it('apply on a node without the broker role, so that it trusts no replica that lacks records', () => {
    const { image } = withData(3, 'min.insync.replicas=1');
    const file =
      'node.id=9\nprocess.roles=controller\ncluster.id=test\ncontroller.quorum.voters=9@localhost:9291';
    const resolved = resolveConfig(brokerConfigs, { file });
    if (!resolved.ok) expect.fail(describeProblems(resolved.problems));
    expect(settingText(effectiveConfig(image, resolved.config), 'min.insync.replicas')).to.equal('1');
  });

  it('allow no unclean election', () => {
    const scene = withData(2, 'unclean.leader.election.enable=true');
    scene.restart(1, 'min.insync.replicas=1');
    scene.stop(1);
    scene.stop(2);
    scene.start(1);
    expect(scene.leaderCounts).to.deep.equal([0, 0]);
    scene.restart(1, 'unclean.leader.election.enable=true');
    expect(scene.leaderCounts).to.deep.equal([4, 0]);
  });

  it('end the eligibility of replicas in the change that lowers min.insync.replicas', () => {
    const scene = withData(3, 'min.insync.replicas=1');
    scene.restart(1, 'min.insync.replicas=3');
    scene.stop(3);
    scene.stop(1);
    expect(scene.cluster.partition('orders').elr).to.have.members([1, 3]);
    scene.register(1, 'min.insync.replicas=1');
    scene.report(1);
    scene.heartbeat(1);
    expect(scene.cluster.partition('orders').elr).to.deep.equal([]);
  });

  it('do not trust the unsynced records of a broker that has crashed and starts with flush.policy=ack', () => {
    const scene = withData(3, 'flush.policy=os');
    scene.stop(1);
    scene.crash(2);
    expect(scene.cluster.partition('orders').elr).to.deep.equal([2]);
    scene.register(2, 'flush.policy=ack');
    expect(scene.cluster.partition('orders').elr).to.deep.equal([]);
  });
});
