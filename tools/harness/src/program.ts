// Runs the scenario that the command line names. However the run ends, this kills its processes, removes its
// files, reports the outcome in the last line and exits with the matching code.
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command, CommanderError } from 'commander';
import { parseOptions, type OptionTable } from './options.ts';
import { descendantsOf, signalOwn } from './process-family.ts';
import {
  messageOf,
  print,
  progress,
  Skipped,
  UsageError,
  type RunContext,
  type Scenario,
} from './scenario.ts';

export interface Program {
  /** The make target that runs the program. */
  readonly target: string;
  /**
   * Tests keep the files of a failed run. Benchmarks remove them, and report failures on stderr, because
   * stdout may be JSON.
   */
  readonly kind: 'tests' | 'benchmarks';
  /**
   * Modules by scenario name. Only the one that runs is loaded, so that the others do not affect its
   * measurements.
   */
  readonly scenarios: Readonly<Record<string, () => Promise<{ readonly scenario: Scenario<OptionTable> }>>>;
}

interface Outcome {
  readonly code: number;
  readonly line?: string;
}

const EXIT = { ok: 0, failed: 1, usage: 2, signal: 128 };

/** `args` are the name of a scenario and its options. */
export async function runProgram(program: Program, args = process.argv.slice(2)): Promise<never> {
  const folder = mkdtempSync(join(tmpdir(), `tidemark-${program.target}-`));
  const ending = new AbortController();
  const deferred: (() => unknown)[] = [];
  let isKept = false;
  process.on('exit', () => {
    // SIGKILL also ends frozen processes. They may write for a moment longer, so the removal is retried.
    signalOwn(descendantsOf(process.pid), 'SIGKILL');
    if (!isKept) rmSync(folder, { recursive: true, force: true, maxRetries: 20, retryDelay: 50 });
  });
  const context: RunContext = { folder, signal: ending.signal, defer: (action) => deferred.unshift(action) };
  let outcome = await Promise.race([interruption(), run(program, args, context)]).catch(outcomeOf);
  ending.abort(new Error('the run has ended'));
  for (const action of deferred) {
    try {
      await action();
    } catch (error) {
      const failure = outcomeOf(error);
      if (outcome.code === EXIT.ok) outcome = failure;
    }
  }
  const { code, line } = outcome;
  isKept = code === EXIT.failed && program.kind === 'tests' && readdirSync(folder).length > 0;
  if (isKept) print(`kept: ${folder}`);
  const isError = code === EXIT.usage || (code !== EXIT.ok && program.kind === 'benchmarks');
  if (line !== undefined) (isError ? progress : print)(line);
  // Exiting discards the output that a pipe has not taken yet.
  for (const stream of [process.stdout, process.stderr])
    await new Promise((resolve) => stream.write('', resolve));
  process.exit(code);
}

async function run(
  program: Program,
  [name = 'help', ...args]: readonly string[],
  context: RunContext,
): Promise<Outcome> {
  const { target, scenarios } = program;
  if (['help', '--help', '-h'].includes(name)) return { code: EXIT.ok, line: await listOf(program) };
  if (!Object.hasOwn(scenarios, name))
    throw new UsageError(`unknown name "${name}"\n\n${await listOf(program)}`);
  const { scenario } = await scenarios[name]!();
  const help = new Command('make')
    .usage(`${target} NAME=${name} ARGS='[options]'`)
    .description(scenario.summary);
  const values = parseOptions(scenario.options, args, help);
  process.env['TMPDIR'] = context.folder;
  const verdict = await scenario.run(values, context);
  if (verdict === undefined) return { code: EXIT.ok };
  const detail = verdict.detail === undefined ? '' : `: ${verdict.detail}`;
  return verdict.passed
    ? { code: EXIT.ok, line: `PASSED${detail}` }
    : { code: EXIT.failed, line: `FAILED${detail}` };
}

/**
 * Resolves at the first signal, and rejects at the first uncaught error. Later ones are ignored, so that the
 * cleanup can finish.
 */
function interruption(): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    process.on('uncaughtException', reject).on('unhandledRejection', reject);
    for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      process.on(name, () =>
        resolve({ code: EXIT.signal + constants.signals[name], line: `INTERRUPTED: ${name}` }),
      );
    }
  });
}

function outcomeOf(error: unknown): Outcome {
  if (error instanceof Skipped) return { code: EXIT.ok, line: `skipped: ${error.message}` };
  if (error instanceof UsageError) return { code: EXIT.usage, line: `error: ${error.message}` };
  if (error instanceof CommanderError) {
    if (error.exitCode === 0) return { code: EXIT.ok };
    return { code: EXIT.usage, line: `${error.message}\nARGS=--help lists the options.` };
  }
  if (error instanceof Error && error.stack !== undefined) progress(error.stack);
  return { code: EXIT.failed, line: `FAILED: error: ${messageOf(error).split('\n')[0]}` };
}

async function listOf({ target, scenarios }: Program): Promise<string> {
  const width = Math.max(...Object.keys(scenarios).map(({ length }) => length));
  const lines = [`Usage: make ${target} NAME=name ARGS='[options]'`, ''];
  for (const [name, load] of Object.entries(scenarios)) {
    lines.push(`  ${name.padEnd(width)}  ${(await load()).scenario.summary}`);
  }
  return [...lines, '', 'ARGS=--help lists the options of a name.'].join('\n');
}
