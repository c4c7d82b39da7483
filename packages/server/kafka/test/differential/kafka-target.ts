// Runs sequences on a new Apache Kafka broker. Maven downloads its jars once.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { spawnKafka } from '@tidemark/bench';
import { freePorts } from '@tidemark/launcher';
import { apiVersions, describeQuorum } from '../../src/generated/apis.ts';
import { runSequences, type Connection } from './runner.ts';
import type { Exchange, Sequence } from './sequence.ts';
import { CLUSTER_ID, commonSettings, GUEST_PASSWORD } from './settings.ts';

const JVM_OPTIONS = ['-Xmx768m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'];

const settingsFor = (logDir: string, [plain, sasl, controller]: readonly number[]) => ({
  ...commonSettings,
  'process.roles': 'broker,controller',
  'controller.quorum.voters': `1@127.0.0.1:${controller}`,
  'controller.listener.names': 'CONTROLLER',
  listeners: `PLAINTEXT://127.0.0.1:${plain},SASL_PLAINTEXT://127.0.0.1:${sasl},CONTROLLER://127.0.0.1:${controller}`,
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
  'listener.name.sasl_plaintext.plain.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required user_guest="${GUEST_PASSWORD}";`,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'log.dirs': logDir,
  'offsets.topic.replication.factor': 1,
  'transaction.state.log.replication.factor': 1,
  'transaction.state.log.min.isr': 1,
  'share.coordinator.state.topic.replication.factor': 1,
  'share.coordinator.state.topic.min.isr': 1,
  'group.consumer.max.session.timeout.ms': 1_800_000,
  'group.share.max.session.timeout.ms': 1_800_000,
  // Responses must not depend on timing: assignments are computed at once, and a busy machine does not fence
  // the broker.
  'group.consumer.assignment.interval.ms': 0,
  'group.share.assignment.interval.ms': 0,
  'broker.session.timeout.ms': 600_000,
  // For `settle`.
  'metadata.max.idle.interval.ms': 50,
});

const CHANGES_METADATA = /^(Create|Alter|IncrementalAlter|Delete(Topics|Acls)|UpdateFeatures|Metadata)/;

/**
 * Kafka's controller acknowledges a change before the broker has applied it. The epoch of the features is the
 * offset of the broker's metadata, which it publishes before it acts on them. So this waits for the record
 * after the change, which an idle controller writes by itself.
 */
async function settle(api: string, connection: Connection): Promise<void> {
  if (!CHANGES_METADATA.test(api)) return;
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }];
  const quorum = await connection.call(describeQuorum, 0, { topics });
  const { highWatermark } = quorum!.topics[0]!.partitions[0]!;
  const software = { clientSoftwareName: 'test', clientSoftwareVersion: '1' };
  do await pause(50);
  while ((await connection.call(apiVersions, 3, software))!.finalizedFeaturesEpoch! < highWatermark);
}

/** Throws if Kafka does not start, or ends during the run. */
export async function runOnKafka(sequences: readonly Sequence[]): Promise<Exchange[]> {
  const startedMs = Date.now();
  const folder = await mkdtemp(join(tmpdir(), 'tidemark-differential-'));
  const logDir = join(folder, 'data');
  const ports = await freePorts(3);
  const settings = Object.entries(settingsFor(logDir, ports)).map(([name, value]) => `${name}=${value}`);
  const kafka = await spawnKafka({ folder, clusterId: CLUSTER_ID, settings, jvmOptions: JVM_OPTIONS });
  try {
    await kafka.untilReady();
    const exchanges = await runSequences(sequences, {
      startedMs,
      ports: [ports[0]!, ports[1]!],
      logDir,
      settle,
    });
    kafka.checkRunning();
    return exchanges;
  } finally {
    await kafka.kill();
    await rm(folder, { recursive: true, force: true });
  }
}
