// Runs the blocks of the migration guide. Only the addresses and the replication factors are changed.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { KAFKA_LIBS } from '@tidemark/bench';
import { expect } from 'chai';
import { JVM_OPTIONS, PASSWORD, type Cluster } from './clusters.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** Maven has only the jars of Kafka's distribution, so this stands in for its script. */
const MIRROR_SCRIPT = `#!/bin/sh
exec java -Dlog4j2.configurationFile="$TIDEMARK/tools/bench/kafka/log4j2.properties" -Dkafka.log.level=INFO \\
  -cp "$KAFKA_HOME/libs/*" org.apache.kafka.connect.mirror.MirrorMaker "$@"
`;
/** Ends a command that hangs. */
const MAX_COMMAND_MS = 1_800_000;

interface Outcome {
  readonly code: number | null;
  readonly lines: readonly string[];
}

export interface Command {
  readonly outcome: Promise<Outcome>;
  readonly lines: () => readonly string[];
  readonly stop: () => Promise<unknown>;
}

export class Guide {
  /** The blocks of the migration that the suite has not asked for. */
  readonly unused: Set<string>;
  readonly #blocks: readonly string[];
  readonly #folder: string;

  /** Writes the files of both mirrors to `folder`, in which all commands run. */
  constructor(folder: string, kafka: Cluster, tidemark: Cluster) {
    const text = readFileSync(join(ROOT, 'docs/guides/migrating-from-kafka.md'), 'utf8')
      .split('## Reuse the configuration')[0]!
      .replaceAll(/kafka1:\S+/g, kafka.secured)
      .replaceAll(/tidemark1:\S+/g, tidemark.secured)
      .replaceAll('factor = 3', 'factor = 1');
    this.#folder = folder;
    this.#blocks = [...text.matchAll(/```\w+\n(.*?)```/gs)].map(([, code]) => code!.trim());
    this.unused = new Set(this.#blocks);

    const there = `${this.block('clusters = kafka')}\n${this.block('security.protocol')}\n`;
    const back = there.replaceAll(/^(clusters|kafka->).*\n/gm, '') + this.block('clusters = tidemark');
    writeFileSync(join(folder, 'to-tidemark.properties'), there);
    writeFileSync(join(folder, 'to-kafka.properties'), back);
    mkdirSync(join(folder, 'bin'));
    writeFileSync(join(folder, 'bin/connect-mirror-maker.sh'), MIRROR_SCRIPT, { mode: 0o755 });
    symlinkSync(KAFKA_LIBS, join(folder, 'libs'));
  }

  /** Returns the one block that contains `words`. */
  block(words: string): string {
    const found = this.#blocks.filter((block) => block.includes(words));
    expect(found, `blocks with "${words}"`).to.have.length(1);
    this.unused.delete(found[0]!);
    return found[0]!;
  }

  /** Starts shell commands. Their error output goes to `commands.log`. */
  start(script: string): Command {
    const env = {
      ...process.env,
      TIDEMARK: ROOT,
      KAFKA_HOME: this.#folder,
      MIRROR_CONFIG: 'to-tidemark.properties',
      MIRROR_PASSWORD: PASSWORD,
      JAVA_TOOL_OPTIONS: JVM_OPTIONS.join(' '),
    };
    const child = spawn('sh', ['-c', script], { cwd: this.#folder, env, detached: true });
    let output = '';
    child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
    child.stderr.on('data', (chunk: Buffer) => appendFileSync(join(this.#folder, 'commands.log'), chunk));
    const lines = (): string[] => output.split('\n').slice(0, -1);
    const closed = once(child, 'close', { signal: AbortSignal.timeout(MAX_COMMAND_MS) });
    const outcome = closed.then(() => ({ code: child.exitCode, lines: lines() }));
    const stop = (): Promise<unknown> => {
      process.kill(-child.pid!, 'SIGTERM');
      return outcome;
    };
    return { outcome, lines, stop };
  }

  /** Runs shell commands that must end with the exit code `expected`, and returns their output. */
  async run(script: string, expected = 0): Promise<readonly string[]> {
    const { code, lines } = await this.start(script).outcome;
    expect(code, [script, ...lines, 'exit code (see commands.log)'].join('\n')).to.equal(expected);
    return lines;
  }
}
