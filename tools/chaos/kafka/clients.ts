// The Kafka clients of the test. Each one is fetched with the package manager of its language, once.
import { execFile } from 'node:child_process';
import { copyFile, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { requirePrograms } from '@tidemark/harness';

const run = promisify(execFile);
const source = (file: string): string => fileURLToPath(new URL(`clients/${file}`, import.meta.url));
const CACHE = fileURLToPath(new URL('../../../node_modules/.cache/kafka-clients', import.meta.url));

const pomWith = (artifact: string): string => `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>tidemark</groupId>
  <artifactId>client</artifactId>
  <version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>${artifact}</artifactId><version>4.3.1</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>
`;

/** Returns the command that starts the client. */
export type Install = (folder: string) => Promise<readonly string[]>;

export const clients: Readonly<Record<string, Install>> = {
  kafkajs: () => Promise.resolve([process.execPath, '--import=tsx', source('client.ts')]),
  librdkafka: (folder) => installPython(folder, 'confluent-kafka==2.16.2', source('client.py')),
  java: (folder) => installJava(folder, 'kafka-clients', source('Client.java')),
  'franz-go': (folder) => installGo(folder, 'github.com/twmb/franz-go/pkg/kgo@v1.22.4', source('client.go')),
};

/** A Kafka Streams application. */
export const wordCount: Install = (folder) => installJava(folder, 'kafka-streams', source('WordCount.java'));

export async function installPython(
  folder: string,
  requirement: string,
  program: string,
): Promise<readonly string[]> {
  requirePrograms('python3');
  await run('python3', ['-m', 'venv', folder]);
  await run(join(folder, 'bin/pip'), ['install', '-q', requirement]);
  return [join(folder, 'bin/python'), program];
}

export async function installGo(
  folder: string,
  dependency: string,
  program: string,
): Promise<readonly string[]> {
  requirePrograms('go');
  await copyFile(program, join(folder, 'main.go'));
  const go = (...args: string[]) => run('go', args, { cwd: folder });
  await go('mod', 'init', 'client').catch(() => undefined);
  await go('get', dependency);
  await go('build', '-o', 'client');
  return [join(folder, 'client')];
}

export async function installJava(
  folder: string,
  artifact: string,
  program: string,
): Promise<readonly string[]> {
  requirePrograms('java', 'mvn');
  const pom = join(folder, 'pom.xml');
  await writeFile(pom, pomWith(artifact));
  await run('mvn', ['-q', '-B', '-f', pom, 'dependency:copy-dependencies', '-DoutputDirectory=libs']);
  return ['java', '-cp', join(folder, 'libs/*'), program];
}

export async function install(name: string, found = clients[name]): Promise<readonly string[]> {
  if (found === undefined) throw new Error(`no client ${name}; use ${Object.keys(clients).join(', ')}`);
  const folder = join(CACHE, name);
  await mkdir(folder, { recursive: true });
  return found(folder);
}
