// The tree of commands. This folder contains only declarations. The implementations are in `../commands` and
// `../bench`.
import { Command } from 'commander';
import { NAMESPACED_COMMANDS, VERSION } from '@tidemark/core';
import { declareAppCommands } from './app.ts';
import { declareBackupCommands } from './backup.ts';
import { declareBenchCommands } from './bench.ts';
import { declareBrokerCommands } from './broker.ts';
import { declareClusterCommands } from './cluster.ts';
import { orderOptionGroups, type ProgramHost, addNamespaceOption } from './command.ts';
import { declareCompletionCommands } from './completion.ts';
import { declareConnectionCommands } from './connection.ts';
import { declareDlqCommands } from './dlq.ts';
import { declareGroupCommands } from './group.ts';
import { declareKubernetesCommands } from './kubernetes.ts';
import { declareMessageCommands } from './message.ts';
import { declareNamespaceCommands } from './namespace.ts';
import { declareObjectsCommands } from './objects.ts';
import { declareOutboxCommands } from './outbox.ts';
import { declarePartitionCommands } from './partition.ts';
import { declareProfileCommands } from './profile.ts';
import { declareQueueCommands } from './queue.ts';
import { declareQuorumCommands } from './quorum.ts';
import { declareReassignCommands } from './reassign.ts';
import { declareRecordsCommands } from './records.ts';
import { declareRestoreCommand } from './restore.ts';
import { declareScheduleCommands } from './schedule.ts';
import { declareSecurityCommands } from './security.ts';
import { declareServerCommands } from './server.ts';
import { declareTopicCommands } from './topic.ts';
import { declareTransactionCommands } from './transaction.ts';
import { declareUsageCommands } from './usage.ts';

const IN_NAMESPACE: readonly string[] = Object.values(NAMESPACED_COMMANDS).flat();

export function makeProgram(host: ProgramHost): Command {
  const program = new Command('tidemark')
    .description('A partitioned, replicated log cluster.')
    .version(VERSION, '--version', 'print the version')
    .helpOption('-h, --help', 'show help for a command')
    .showSuggestionAfterError(true)
    .showHelpAfterError('(add --help for the options)')
    .configureOutput({
      writeOut: (text) => void host.io.stdout.write(text),
      writeErr: (text) => void host.io.stderr.write(text),
      // The value of a misspelled option can be a password.
      outputError: (text, write) => write(text.replace(/^(error: unknown option '--[^=']*)=.*'$/m, "$1'")),
    })
    .configureHelp({ groupItems: orderOptionGroups })
    .exitOverride();
  // Subcommands inherit the settings above when they are created, so they must be declared afterwards.
  declareServerCommands(host, program);
  declareTopicCommands(host, program);
  declareRecordsCommands(host, program);
  declareMessageCommands(host, program);
  declareGroupCommands(host, program);
  declareQueueCommands(host, program);
  declareDlqCommands(host, program);
  declareScheduleCommands(host, program);
  declareTransactionCommands(host, program);
  declareOutboxCommands(host, program);
  declareClusterCommands(host, program);
  declareBrokerCommands(host, program);
  declareUsageCommands(host, program);
  declareConnectionCommands(host, program);
  declarePartitionCommands(host, program);
  declareReassignCommands(host, program);
  declareQuorumCommands(host, program);
  declareBackupCommands(host, program);
  declareRestoreCommand(host, program);
  declareObjectsCommands(host, program);
  declareAppCommands(host, program);
  declareSecurityCommands(host, program);
  declareNamespaceCommands(host, program);
  declareBenchCommands(host, program);
  declareKubernetesCommands(host, program);
  declareProfileCommands(host, program);
  declareCompletionCommands(host, program);
  for (const command of program.commands) {
    if (IN_NAMESPACE.includes(command.name())) addNamespaceOption(host, command);
  }
  program.addHelpText(
    'after',
    `
Connection options, such as --brokers, -o and -y may come before or after the name of a command.
Where the help says <file|->, - stands for standard input or output.

Start here:
  tidemark dev                                    a server on this machine, in the foreground
  tidemark topic create orders -p 3               a topic with three partitions
  printf 'a\\t1\\nb\\t2\\n' | tidemark produce orders -f '%k\\t%v\\n'
  tidemark consume orders --from start -e         everything in it, then stop

Exit codes: 0 ok, 1 failure, 2 usage, 3 unhealthy, 4 not found.`,
  );
  return program;
}
