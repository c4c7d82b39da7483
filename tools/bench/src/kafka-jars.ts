// The jars of Apache Kafka, for the benchmarks and the suites. Maven downloads them once, unless
// `KAFKA_LIBS` names a folder that has them.
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { join } from 'node:path';
import { requirePrograms } from '@tidemark/harness';
import { outputOf } from './child.ts';

export const KAFKA_VERSION = '4.3.1';

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
export const KAFKA_LIBS =
  process.env['KAFKA_LIBS'] ?? pathOf(`../../../node_modules/.cache/kafka-${KAFKA_VERSION}/libs`);
const DOWNLOAD_MS = 600_000;

/** The options with which Kafka's own scripts start a JVM, except for the heap size. */
export const KAFKA_JVM_OPTIONS: readonly string[] = [
  '-server',
  '-XX:+UseG1GC',
  '-XX:MaxGCPauseMillis=20',
  '-XX:InitiatingHeapOccupancyPercent=35',
  '-XX:+ExplicitGCInvokesConcurrent',
  '-Djava.awt.headless=true',
];

const isInstalled = (): boolean =>
  ['kafka_2.13', 'kafka-tools', 'connect-mirror', 'kafka-streams'].every((name) =>
    existsSync(join(KAFKA_LIBS, `${name}-${KAFKA_VERSION}.jar`)),
  );

/** Throws `Skipped` if a program that Kafka needs is not installed. */
export function requireKafka(): void {
  requirePrograms('java');
  if (!isInstalled()) requirePrograms('mvn');
}

/**
 * Downloads the jars if necessary. Returns the options of `java` for the class path and for logging to
 * stderr.
 */
export async function installKafka(): Promise<readonly string[]> {
  if (!isInstalled()) {
    const project = ['-f', pathOf('../kafka/pom.xml'), `-Dkafka.version=${KAFKA_VERSION}`];
    const goal = ['dependency:copy-dependencies', `-DoutputDirectory=${KAFKA_LIBS}`];
    await outputOf('mvn', ['-q', '-B', ...project, ...goal], DOWNLOAD_MS);
  }
  return [`-Dlog4j2.configurationFile=${pathOf('../kafka/log4j2.properties')}`, '-cp', join(KAFKA_LIBS, '*')];
}

/**
 * Runs a class of Kafka, or a Java source file that uses its client. Returns the output, and throws if it
 * fails.
 */
export async function runKafkaTool(tool: string, args: readonly string[], maxMs: number): Promise<string> {
  const options = ['-Xms256m', '-Xmx512m', ...KAFKA_JVM_OPTIONS, ...(await installKafka())];
  return outputOf('java', [...options, tool, ...args], maxMs);
}
