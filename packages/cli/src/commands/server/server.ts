// Implements `tidemark server`. Collects the configuration inputs. The broker package handles signals,
// logging and exit codes.
import { readFileSync } from 'node:fs';
import { runServer as run, withMemoryDefaults } from '@tidemark/broker';
import {
  brokerConfigs,
  describeProblems,
  resolveConfig,
  type BrokerConfig,
  type ConfigInputs,
} from '@tidemark/config';
import { parseKeyValues, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure, usageFailure } from '../../exit.ts';
import { brokerCount } from '../../host/host-layout.ts';
import { detectMachine, runHost } from '../../host/run-host.ts';
import { heapMib } from '../../host/supervised-broker.ts';
import { inputName, readInput } from '../../input-stream.ts';
import { renderList, type Column } from '../../output/report.ts';

/** The options that name the settings of a node. */
export interface NodeOptions {
  readonly config?: string;
  readonly set?: readonly string[];
}

interface ServerOptions extends NodeOptions {
  readonly endWithParent?: boolean;
  readonly inHost?: boolean;
  readonly printConfig?: boolean;
}

/** Environment variables with the prefix of broker settings that belong to the CLI. */
export const COMMAND_VARIABLES = [
  'TIDEMARK_BROKERS',
  'TIDEMARK_COMMAND_CONFIG',
  'TIDEMARK_DEBUG',
  'TIDEMARK_PROFILE',
  'TIDEMARK_TOKEN',
  'TIDEMARK_TOKEN_FILE',
] as const;

export async function configInputs(
  context: CommandContext,
  { config, set }: NodeOptions,
): Promise<ConfigInputs> {
  return {
    ...(config === undefined
      ? {}
      : { file: await readInput(context.io, config), fileName: inputName(config) }),
    environment: context.io.environment,
    ignoredVariables: COMMAND_VARIABLES,
    flags: parseKeyValues(set ?? []),
    readSecretFile: (path) => readFileSync(path, 'utf8'),
  };
}

export async function runServer(
  context: CommandContext,
  _args: readonly string[],
  { endWithParent = false, inHost = false, printConfig = false, ...node }: ServerOptions,
): Promise<number | undefined> {
  // The IPC channel closes when the parent exits for any reason, so that a killed parent leaves no servers
  // running.
  if (endWithParent) {
    const end = (): void => void process.kill(process.pid, 'SIGTERM');
    // The parent may have exited while this process was loading.
    if (process.connected) process.once('disconnect', end);
    else end();
  }
  const inputs = await configInputs(context, node);
  if (printConfig) return printEffective(context, inputs);
  const resolved = resolveConfig(brokerConfigs, inputs);
  if (resolved.ok && resolved.config.get('host.brokers') !== 1 && !inHost) {
    if (node.config === '-') {
      throw usageFailure(
        'with host.brokers, each broker reads --config itself, so it cannot be -',
        'name a file',
      );
    }
    const file = node.config === undefined ? [] : ['--config', node.config];
    return runHost(context, resolved.config, [
      ...file,
      ...(node.set ?? []).flatMap((each) => ['--set', each]),
    ]);
  }
  return run({
    ...inputs,
    isSupervised: inHost,
    announce: true,
    // Reports the ports to the parent before the node is ready. On a cluster's first start, the other nodes
    // need them to form the quorum.
    ...(endWithParent ? { onListening: (listening) => process.send?.({ listening }) } : {}),
  });
}

interface EffectiveSetting {
  readonly name: string;
  /** Sensitive values are hidden. */
  readonly value: string;
  readonly source: string;
}

const columns: readonly Column<EffectiveSetting>[] = [
  { header: 'name', cell: ({ name }) => name },
  { header: 'value', cell: ({ value }) => (value === '' ? '-' : value) },
  { header: 'source', cell: ({ source }) => source },
];

/** Applies the memory limit, or the share of it that each broker of a host gets. */
function withDefaults(config: BrokerConfig): BrokerConfig {
  if (config.get('host.brokers') === 1) return withMemoryDefaults(config);
  const value = brokerCount(config, detectMachine(config));
  const heap = heapMib(value);
  const counted = config.overlaid(
    new Map([['host.brokers', { value, source: config.source('host.brokers') }]]),
  );
  return withMemoryDefaults(counted, undefined, heap && heap * 1024 * 1024);
}

/** Reports invalid settings with the same errors as the server. */
async function printEffective(context: CommandContext, inputs: ConfigInputs): Promise<undefined> {
  const resolved = resolveConfig(brokerConfigs, inputs);
  if (!resolved.ok) throw new CommandFailure(describeProblems(resolved.problems));
  const settings = withDefaults(resolved.config)
    .entries()
    .map(({ name, value, source }) => ({ name, value, source: source.where }));
  await writeWithBackpressure(context.io.stdout, renderList(context.output ?? 'table', settings, columns));
  return undefined;
}
