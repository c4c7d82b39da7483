// Declares `tidemark kubernetes ...`. Only the Helm chart runs these commands, so the help does not list
// them.
import type { Command } from 'commander';
import { setLazyAction, withClusterOptions, type ProgramHost } from './command.ts';

export function declareKubernetesCommands(host: ProgramHost, program: Command): void {
  const kubernetes = program
    .command('kubernetes', { hidden: true })
    .description('Run a step of the Helm chart');

  const init = kubernetes
    .command('init <release-file> <properties-file>')
    .description('Write the settings of the node in this pod')
    .option('--service-account <folder>', 'token and ca.crt for the Kubernetes API', '/etc/tidemark/api');
  setLazyAction(host, init, async () => (await import('../commands/kubernetes/init.ts')).initPod);

  const prepare = withClusterOptions(
    kubernetes.command('prepare <release-file> <installed-release-file>'),
  ).description('Check a release, and move all replicas away from the brokers that it removes');
  setLazyAction(
    host,
    prepare,
    async () => (await import('../commands/kubernetes/prepare.ts')).prepareRelease,
  );

  const reconcile = withClusterOptions(kubernetes.command('reconcile <release-file>')).description(
    'Unregister removed brokers, apply definitions and users, and move replicas to new brokers',
  );
  setLazyAction(
    host,
    reconcile,
    async () => (await import('../commands/kubernetes/reconcile.ts')).reconcileRelease,
  );
}
