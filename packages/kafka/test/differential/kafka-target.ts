// Runs sequences on a new Apache Kafka broker. Maven downloads its jars once.

import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { freePorts } from '@tidemark/processes';
import { apiVersions, describeQuorum } from '../../src/messages/index.ts';
import { Connection, runSequences } from './runner.ts';
import type { Exchange, Sequence } from './sequence.ts';
import { CLUSTER_ID, commonSettings, GUEST_PASSWORD } from './settings.ts';

export const KAFKA_VERSION = '4.3.1';

const run = promisify(execFile);
const CACHE = fileURLToPath(
  new URL(`../../../../node_modules/.cache/kafka-${KAFKA_VERSION}`, import.meta.url),
);
const LIBS = process.env['KAFKA_LIBS'] ?? join(CACHE, 'libs');
const JAVA_OPTIONS = ['-Xmx768m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-cp', join(LIBS, '*')];
const START_TIMEOUT_MS = 180_000;

const POM = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>tidemark</groupId>
  <artifactId>differential</artifactId>
  <version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>${KAFKA_VERSION}</version></dependency>
  </dependencies>
</project>
`;

const isInstalled = (): boolean => existsSync(join(LIBS, `kafka_2.13-${KAFKA_VERSION}.jar`));

/** The program that is needed to run Kafka and is not installed. */
export const missingProgram = (): string | undefined =>
  (isInstalled() ? ['java'] : ['java', 'mvn']).find((name) => spawnSync(name, ['-version']).status !== 0);

async function install(): Promise<void> {
  if (isInstalled()) return;
  await mkdir(CACHE, { recursive: true });
  const pom = join(CACHE, 'pom.xml');
  await writeFile(pom, POM);
  await run('mvn', ['-q', '-B', '-f', pom, 'dependency:copy-dependencies', `-DoutputDirectory=${LIBS}`]);
}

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
  // Responses must not depend on timing: assignments are computed at once, and a busy machine does not fence the broker.
  'group.consumer.assignment.interval.ms': 0,
  'group.share.assignment.interval.ms': 0,
  'broker.session.timeout.ms': 600_000,
  // For `settle`.
  'metadata.max.idle.interval.ms': 50,
});

const CHANGES_METADATA = /^(Create|Alter|IncrementalAlter|Delete(Topics|Acls)|UpdateFeatures|Metadata)/;

/**
 * Kafka's controller acknowledges a change before the broker has applied it. The epoch of the features is the offset of the broker's metadata,
 * which it publishes before it acts on them. So this waits for the record after the change, which an idle controller writes by itself.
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

async function isServing(port: number): Promise<boolean> {
  const connection = await Connection.open(port).catch(() => undefined);
  const response = await connection?.call(apiVersions, 0, {});
  connection?.close();
  return response !== undefined;
}

/** Throws if Kafka does not start, or ends during the run. */
export async function runOnKafka(sequences: readonly Sequence[]): Promise<Exchange[]> {
  await install();
  const startedMs = Date.now();
  const folder = await mkdtemp(join(tmpdir(), 'tidemark-differential-'));
  const [logDir, file] = [join(folder, 'data'), join(folder, 'server.properties')];
  const ports = await freePorts(3);
  const lines = Object.entries(settingsFor(logDir, ports)).map(([name, value]) => `${name}=${value}\n`);
  await writeFile(file, lines.join(''));
  await run('java', [...JAVA_OPTIONS, 'kafka.tools.StorageTool', 'format', '-t', CLUSTER_ID, '-c', file]);
  const kafka = spawn('java', [...JAVA_OPTIONS, 'kafka.Kafka', file], { stdio: 'ignore' });
  const exited = once(kafka, 'exit');
  const kill = (): void => void kafka.kill('SIGKILL');
  process.once('exit', kill);
  const checkRunning = (): void => {
    if (kafka.exitCode !== null) throw new Error(`Kafka has ended with exit code ${kafka.exitCode}`);
  };
  try {
    while (!(await isServing(ports[0]!))) {
      checkRunning();
      if (Date.now() - startedMs > START_TIMEOUT_MS) throw new Error('Kafka did not start in time');
      await pause(250);
    }
    const exchanges = await runSequences(sequences, {
      startedMs,
      ports: [ports[0]!, ports[1]!],
      logDir,
      settle,
    });
    checkRunning();
    return exchanges;
  } finally {
    kill();
    await exited;
    await rm(folder, { recursive: true, force: true });
  }
}
