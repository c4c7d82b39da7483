// Runs Kafka's tools through a script.
import { run } from './child.ts';

/** The script that starts and stops Kafka and runs its tools, and the directory with its jars. */
export interface Peer {
  readonly script: string;
  readonly directory: string;
}

export async function peer(
  { script, directory }: Peer,
  command: string,
  args: readonly string[],
  maxMs: number,
): Promise<string> {
  const result = await run('bash', [script, command, directory, ...args], { maxMs });
  if (result.code !== 0) {
    const why = result.timedOut ? `did not finish within ${maxMs / 1_000} s` : `exited with ${result.code}`;
    throw new Error(
      `kafka ${command} ${args[0] ?? ''} ${why}: ${result.stderr.trim().split('\n').at(-1) ?? ''}`,
    );
  }
  return result.stdout;
}
