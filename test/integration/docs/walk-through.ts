// Follows the README as a reader does: saves its programs, types the commands of its `console` blocks, and
// compares their output. `make suite NAME=compose` does that with Docker, and `readme.test.ts` with local
// processes.
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const README_ADDRESS = '127.0.0.1:19290';
const PROGRAM = /`(\w+\.(?:mjs|py))`[^`]*```(?:js|python)\n([^]*?)^```$/gm;
const SESSION = /^```console\n([^]*?)^```$/gm;
/** A command that changes the shell for later ones. */
const DEFINITION = /^(export |\w+\(\) \{)/;

export interface WalkThroughOptions {
  /** Another page to follow, as a path from the root of the repository. */
  readonly page?: string;
  /** Replaces the address of the first node. */
  readonly address: string;
  readonly environment: NodeJS.ProcessEnv;
  /** Shell functions that replace programs. */
  readonly prelude?: string;
  /** Resolves with true if it has carried out the command in place of the shell. */
  readonly standIn?: (command: string, run: (command: string) => Promise<string>) => Promise<boolean>;
  readonly signal?: AbortSignal;
}

/**
 * Resolves with the number of commands. The output of a command is compared only if the README shows some.
 */
export async function followReadme(options: WalkThroughOptions): Promise<number> {
  const { page = 'README.md', address, environment: env, prelude = '', standIn, signal } = options;
  const readme = (await readFile(join(ROOT, page), 'utf8')).replaceAll(README_ADDRESS, address);
  const steps = [...readme.matchAll(SESSION)].flatMap(([, session]) => session!.split(/^\$ /m).slice(1));
  // The reader saves the programs in the clone, which a test must not change.
  const folder = await mkdtemp(join(tmpdir(), 'tidemark-readme-'));
  const definitions = ['set -o pipefail', 'exec 2>&1 </dev/null', prelude];
  const run = (command: string, exitCode = 0): Promise<string> =>
    new Promise((resolve, reject) => {
      const cwd = /^(node |python3 |\.venv\/)/.test(command) ? folder : ROOT;
      execFile(
        'bash',
        ['-c', [...definitions, command].join('\n')],
        { cwd, env, signal },
        (error, output) => {
          const code = error === null ? 0 : error.code;
          if (code === exitCode) resolve(output);
          else reject(new Error(`\`${command}\` exited with ${code} instead of ${exitCode}:\n${output}`));
        },
      );
    });
  try {
    for (const name of ['node_modules', 'clients']) await symlink(join(ROOT, name), join(folder, name));
    for (const [, name, code] of readme.matchAll(PROGRAM)) await writeFile(join(folder, name!), code!);
    for (const step of steps) {
      const [command = '', ...lines] = step.replaceAll('\\\n', '').split('\n');
      const shown = lines.join('\n');
      if (DEFINITION.test(command)) definitions.push(command);
      else if ((await standIn?.(command, run)) !== true) {
        const output = await run(command, /^error:/m.test(shown) ? 1 : 0);
        if (shown !== '' && withoutTimes(output) !== withoutTimes(shown))
          throw new Error(`\`${command}\` printed:\n${output}\n${page} shows:\n${shown}`);
      }
    }
    return steps.length;
  } finally {
    await rm(folder, { recursive: true });
  }
}

const withoutTimes = (output: string): string => output.replace(/ in [\d.,]+ m?s \([\d.,]+\/s\)/g, '');
