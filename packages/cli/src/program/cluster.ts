// Declares `tidemark cluster ...`, `tidemark debug ...` and `tidemark log ...`.
import { Argument, Option, type Command } from 'commander';
import { withMoveOptions } from './broker.ts';
import {
  collectRepeatedOption,
  countArgument,
  setLazyAction,
  withClusterOptions,
  withOutputOption,
  type ProgramHost,
} from './command.ts';
import { declareSetupCommands } from './setup.ts';

export function declareClusterCommands(host: ProgramHost, program: Command): void {
  const cluster = program.command('cluster').description('Show and manage the cluster and its brokers');
  const load = () => import('../commands/cluster/cluster.ts');
  setLazyAction(
    host,
    withClusterOptions(cluster.command('info')).description(
      'Show the cluster ID, the controller, the nodes and unhealthy partitions',
    ),
    async () => (await load()).clusterInfo,
  );
  setLazyAction(
    host,
    withClusterOptions(cluster.command('health'))
      .description('Check nodes, links, addresses and partitions and suggest fixes; exit code 3 if unhealthy')
      .option('-w, --watch', 'print the result again when it changes, until Ctrl-C'),
    async () => (await load()).clusterHealth,
  );

  declareCanRestart(host, cluster);

  setLazyAction(
    host,
    withMoveOptions(withClusterOptions(cluster.command('rebalance')))
      .description('Distribute leaders evenly over the brokers, or replicas by disk usage or load')
      .addOption(
        new Option('--by <measure>', 'leaders copies no data; disk and load move replicas')
          .choices(['leaders', 'disk', 'load'])
          .default('leaders'),
      )
      .option(
        '--max-moves <count>',
        'with --by disk or load: limit of replicas to move',
        countArgument('--max-moves', 1),
        100,
      )
      .addHelpText(
        'after',
        `
The plan is shown first. Load is the number of bytes written per second, measured for five seconds.`,
      ),
    async () => (await import('../commands/partition/rebalance.ts')).rebalance,
  );

  setLazyAction(
    host,
    withClusterOptions(cluster.command('unregister'))
      .description('Remove a decommissioned broker from the cluster')
      .addOption(
        new Option('--id <id>', 'its node.id; the broker must be stopped and hold no replicas')
          .argParser(countArgument('--id'))
          .makeOptionMandatory(),
      )
      .addHelpText(
        'after',
        `
The command fails while the broker is running or holds replicas. Move its replicas first (tidemark broker drain ID --replicas), then stop it.
If the node is also a controller, remove its vote separately (tidemark quorum remove-voter).`,
      ),
    async () => (await load()).unregisterBroker,
  );

  setLazyAction(
    host,
    withClusterOptions(cluster.command('upgrade'))
      .description('Raise metadata.version after all nodes have been upgraded; this cannot be undone')
      .option('--to <level>', 'the new level (default: the highest supported)', countArgument('--to', 1))
      .option('--dry-run', 'only check that all nodes support the level')
      .addHelpText(
        'after',
        `
Upgraded nodes keep the formats of the previous version until the level is raised, so that you can still go back to it.
Features and safeguards that need a new format start to work afterwards. All nodes must be running.`,
      ),
    async () => (await import('../commands/cluster/upgrade.ts')).upgradeCluster,
  );

  declareAcceptTime(host, cluster);
  declareSetupCommands(host, cluster);

  const debug = program.command('debug').description('Collect diagnostics for a bug report');
  setLazyAction(
    host,
    withClusterOptions(debug.command('bundle'), ['table', 'json'])
      .description(
        'Write health, quorum, partitions, settings without secrets, and metrics of all nodes to a .tar.gz',
      )
      .option('-f, --file <file|->', 'output file (default: tidemark-debug-<time>.tar.gz)')
      .option(
        '--log <file|->',
        "include the end of a node's log file; repeat for more",
        collectRepeatedOption,
      )
      .option(
        '--config <file|->',
        'include a configuration file without its secrets; repeat for more',
        collectRepeatedOption,
      ),
    async () => (await import('../commands/cluster/debug-bundle.ts')).debugBundle,
  );

  const log = program.command('log').description("Inspect a node's files");
  setLazyAction(
    host,
    withOutputOption(log.command('dump'), ['table', 'json', 'jsonl'])
      .description('Print a .log, .index, .timeindex or .snapshot file; read-only')
      .addArgument(new Argument('<file>', 'path of the file'))
      .option('--records', 'for a .log file: print every record, not only the batches'),
    async () => (await import('../commands/records/log-dump.ts')).dumpLog,
  );
}

function declareCanRestart(host: ProgramHost, cluster: Command): void {
  setLazyAction(
    host,
    withClusterOptions(cluster.command('can-restart'))
      .description('Show which nodes can be restarted now, in the order to take them; exit code 3 if not')
      .addArgument(new Argument('[node]', 'only this node'))
      .option('--wait', 'wait until it can be restarted, up to --timeout or Ctrl-C')
      .option('--allow-unavailable', 'accept downtime that too few replicas or voters make unavoidable')
      .addHelpText(
        'after',
        `
A node can be restarted if every partition keeps min.insync.replicas without it, and the controllers keep their majority.
If that is impossible even in a healthy cluster, as with a single replica, the command fails without waiting.
Nodes with the same host.id are checked together: any of them stands for the whole host.

Example, for each node in turn:
  tidemark cluster can-restart 2 --wait && systemctl restart tidemark`,
      ),
    async () => (await import('../commands/cluster/restart-check.ts')).canRestart,
  );
}

function declareAcceptTime(host: ProgramHost, cluster: Command): void {
  setLazyAction(
    host,
    withClusterOptions(cluster.command('accept-time'))
      .description('Confirm that the time is right after the clocks have jumped ahead')
      .addHelpText(
        'after',
        `
Time that a jump has skipped counts towards no deletion for an hour. This command ends that hour on all nodes.
Check the clocks first: records, offsets and jobs that are too old by the new time are then deleted.`,
      ),
    async () => (await import('../commands/cluster/cluster.ts')).acceptTime,
  );
}
