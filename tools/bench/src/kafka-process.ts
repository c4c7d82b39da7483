// One Apache Kafka server. It is ended by pid, at the latest when this process exits.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { mkdir, open, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { installKafka, runKafkaTool } from './kafka-jars.ts';

const START_MS = 180_000;

export interface KafkaProcess {
  readonly pid: number;
  /** Rejects if the server ends or is not ready in time. A majority of the controllers must be running. */
  untilReady(): Promise<void>;
  /** Throws if the server has ended. */
  checkRunning(): void;
  kill(): Promise<void>;
}

/** Formats the storage and starts the server. `folder` gets its configuration and its log messages. */
export async function spawnKafka(options: {
  readonly folder: string;
  readonly clusterId: string;
  /** The lines of `server.properties`. */
  readonly settings: readonly string[];
  readonly jvmOptions: readonly string[];
  /** Further environment variables of the server. */
  readonly environment?: Readonly<Record<string, string>>;
}): Promise<KafkaProcess> {
  const { folder, clusterId, settings, jvmOptions } = options;
  const [file, logFile] = [join(folder, 'server.properties'), join(folder, 'server.log')];
  await mkdir(folder, { recursive: true });
  await writeFile(file, `${settings.join('\n')}\n`);
  await runKafkaTool('kafka.tools.StorageTool', ['format', '-t', clusterId, '-c', file], START_MS);
  const args = [...jvmOptions, '-Dkafka.log.level=INFO', ...(await installKafka()), 'kafka.Kafka', file];
  const log = await open(logFile, 'w');
  const child = spawn('java', args, {
    stdio: ['ignore', log.fd, log.fd],
    env: { ...process.env, ...options.environment },
  });
  const exited = once(child, 'exit');
  const kill = (): void => void child.kill('SIGKILL');
  process.once('exit', kill);
  await log.close();
  const checkRunning = (): void => {
    const status = child.exitCode ?? child.signalCode;
    if (status === null) return;
    const lastError = readFileSync(logFile, 'utf8')
      .match(/^.*\b(ERROR|FATAL)\b.*$/gm)
      ?.at(-1);
    throw new Error(
      `Kafka exited with ${status}${lastError === undefined ? '' : `, and last logged: ${lastError}`}`,
    );
  };
  return {
    pid: child.pid!,
    checkRunning,
    untilReady: async () => {
      const endMs = performance.now() + START_MS;
      while (!(await readFile(logFile, 'utf8')).includes('Kafka Server started')) {
        checkRunning();
        if (performance.now() > endMs) throw new Error(`Kafka was not ready within ${START_MS / 1_000} s`);
        await pause(250);
      }
    },
    kill: async () => {
      process.off('exit', kill);
      kill();
      await exited;
    },
  };
}
