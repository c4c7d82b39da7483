// Runs the release checks that have not passed on a commit yet, one at a time and each in a new clone.
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf, UsageError, type Verdict } from '@tidemark/harness';
import type { Check, CheckContext } from './check.ts';
import { runCommand } from './command.ts';
import { withLocks } from './locks.ts';
import { Results } from './results.ts';
import { PAGE, readTable, writeTable } from './table.ts';

export interface Invocation {
  readonly repository: string;
  readonly checks: readonly Check[];
  /** A revision that git understands, such as `HEAD`. */
  readonly commit: string;
  /** The names of the checks that have to pass on this commit. By default, all checks are selected. */
  readonly only?: readonly string[] | undefined;
  /** Checks the prerequisites and writes the table without running a check. */
  readonly status?: boolean;
  readonly environment: NodeJS.ProcessEnv;
  /** The folder for the clones. It must be outside the repository, or they would see its `node_modules`. */
  readonly scratch: string;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
}

/** The verdict is about the selected checks. A failed check does not prevent the later ones. */
export async function runChecks(invocation: Invocation): Promise<Verdict> {
  const { repository, checks, signal, say } = invocation;
  // This folder is also TMPDIR of the checks. If they run as root, they start PostgreSQL as another user.
  chmodSync(invocation.scratch, 0o711);
  adoptTable(invocation);
  const results = resultsOf(repository, invocation.commit);
  const selected = select(invocation, results);
  const isOpen = ({ name }: Check): boolean => results.get(name)?.status !== 'passed';
  const updateTable = (): string => writeTable(join(repository, PAGE), checks, results);
  updateTable();
  requirePrerequisites(selected.filter(isOpen), invocation);

  const onWait = (name: string): void => say(`waiting for another invocation, which has locked ${name}`);
  for (const check of invocation.status === true ? [] : selected.filter(isOpen)) {
    const locks = (check.isExclusive === true ? checks : [check]).map(({ name }) => name);
    await withLocks(repository, locks, { signal, onWait }, async () => {
      // The invocation that held the lock may have run the same check.
      if (isOpen(check)) await runCheck(check, results, invocation);
    });
    updateTable();
  }
  say(updateTable());
  const open = selected.filter(isOpen);
  const names = (open.length > 0 ? open : selected).map(({ name }) => name);
  return { passed: open.length === 0, detail: names.join(', ') };
}

/** Takes the results that this machine does not have from the table. They count only for its commit. */
function adoptTable({ repository, checks }: Invocation): void {
  const table = readTable(join(repository, PAGE), checks);
  if (table === undefined) return;
  const own = new Results(repository, table.commit);
  for (const [name, result] of table.results) if ((own.get(name)?.runs ?? 0) === 0) own.update(name, result);
}

function resultsOf(repository: string, revision: string): Results {
  const hash = execFileSync('git', ['rev-parse', '--verify', `${revision}^{commit}`], { cwd: repository });
  return new Results(repository, hash.toString().slice(0, 8));
}

function select({ checks, only, status }: Invocation, results: Results): Check[] {
  const names = checks.map(({ name }) => name);
  const unknown = only?.find((name) => !names.includes(name));
  if (unknown !== undefined) throw new UsageError(`"${unknown}" is not one of ${names.join(', ')}`);
  for (const name of status === true ? [] : (only ?? [])) results.require(name);
  return checks.filter(
    ({ name, isOptional }) =>
      only?.includes(name) ?? (isOptional !== true || results.get(name) !== undefined),
  );
}

function requirePrerequisites(checks: readonly Check[], { repository, environment }: Invocation): void {
  const probes = new Map(checks.flatMap(({ needs = {} }) => Object.entries(needs)));
  const options = { cwd: repository, env: environment, stdio: 'ignore', timeout: 120_000 } as const;
  const missing = [...probes]
    .filter(([, probe]) => spawnSync('sh', ['-c', probe], options).status !== 0)
    .map(([need]) => {
      const users = checks.filter(({ needs = {} }) => need in needs).map(({ name }) => name);
      return `\n  ${need}, for ${users.join(', ')}`;
    });
  if (missing.length > 0)
    throw new UsageError(
      `provide these prerequisites, or select other checks with --only:${missing.join('')}`,
    );
}

async function runCheck(check: Check, results: Results, invocation: Invocation): Promise<void> {
  const { repository, scratch, signal, say } = invocation;
  const { name } = check;
  results.require(name);
  const { commit } = results;
  const { runs, failures, parts } = results.get(name)!;
  results.update(name, { status: 'unfinished', detail: '', runs: runs + 1 });
  const folder = join(results.folder, name, `run-${runs + 1}`);
  mkdirSync(folder, { recursive: true });
  const log = join(folder, 'output.log');
  const clone = mkdtempSync(join(scratch, `${name}-`));
  const environment = { ...invocation.environment };
  const run: CheckContext['run'] = (...command) =>
    runCommand(command, { cwd: clone, env: environment, log, signal });
  let beganMs = performance.now();
  const part = async <T>(key: string, work: () => Promise<T>): Promise<T> => {
    if (Object.hasOwn(parts, key)) {
      const earlier = parts[key]!;
      beganMs -= earlier.durationMs;
      return earlier.value as T;
    }
    const sinceMs = performance.now();
    const done = { value: await work(), durationMs: performance.now() - sinceMs };
    results.update(name, { parts: { ...results.get(name)!.parts, [key]: done } });
    return done.value;
  };

  say(`${name}: running on ${commit}, with the log in ${log}`);
  try {
    await run('git', 'clone', '--quiet', '--no-checkout', repository, '.');
    await run('git', 'checkout', '--quiet', '--detach', commit);
    const detail = await check.run({ commit, folder, environment, run, part });
    results.update(name, { status: 'passed', detail, durationMs: performance.now() - beganMs });
    say(`${name}: passed: ${detail}`);
  } catch (error) {
    signal.throwIfAborted();
    const detail = messageOf(error);
    results.update(name, {
      status: 'failed',
      detail,
      durationMs: performance.now() - beganMs,
      failures: failures + 1,
    });
    say(`${name}: FAILED in ${clone}: ${detail}`);
    return;
  }
  rmSync(clone, { recursive: true, force: true, maxRetries: 5 });
}
