// `make release-check`: runs the release checks on one commit. docs/internals/releasing.md explains its use.
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { defineScenario, option, print, runProgram, UsageError } from '@tidemark/harness';
import { releaseChecks } from './checks.ts';
import { runChecks } from './run-checks.ts';

/**
 * Through these variables, the options of the outer make would reach the make of each check. LIBRARY would
 * leave out libraries.
 */
const DROPPED_VARIABLE = /^(MAKE.*|MFLAGS|NAME|ARGS|SEEDS?|FROM|EVENTS|JOBS|MINUTES|LIBRARY)$/;

function checkEnvironment(): NodeJS.ProcessEnv {
  const cache = process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache');
  const installedByCi = ['minio', 'helm', 'go'].map((program) => join(cache, 'tidemark', program, 'bin'));
  return {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !DROPPED_VARIABLE.test(name))),
    // Debian installs nginx and PgBouncer in /usr/sbin.
    PATH: [process.env['PATH'], '/usr/sbin', ...installedByCi].join(delimiter),
  };
}

const scenario = defineScenario({
  summary: 'Run the release checks that have not passed on a commit yet, and write their table',
  options: {
    commit: option.text('revision', 'the commit to check; uncommitted changes are ignored').default('HEAD'),
    only: option
      .choice(
        releaseChecks().map(({ name }) => name),
        'run only these checks',
      )
      .list(),
    status: option.flag('only check the prerequisites and write the table'),
    kubernetesLoad: option.text(
      'command',
      'copies an image to the cluster, such as "kind load docker-image"',
    ),
    kubernetesExec: option.text('command', 'runs the Kubernetes suite in the network of the cluster'),
    kubernetesArgs: option.text('options', 'for the Kubernetes suite; they appear in the table'),
  },
  run(values, { folder, signal, defer }) {
    if (process.platform !== 'linux') throw new UsageError('the release checks need Linux');
    const verdict = runChecks({
      ...values,
      repository: fileURLToPath(new URL('../../..', import.meta.url)),
      checks: releaseChecks(values),
      environment: checkEnvironment(),
      scratch: folder,
      signal,
      say: print,
    });
    // After a signal, the running check must clean up before the harness kills its processes.
    defer(() => Promise.allSettled([verdict]));
    return verdict;
  },
});

await runProgram({
  target: 'release-check',
  kind: 'tests',
  scenarios: { run: () => Promise.resolve({ scenario }) },
});
