// The tree of commands. This folder contains only declarations. The implementations are in `../commands` and `../bench`.
import { VERSION } from '@tidemark/core';
import { Command } from 'commander';
import { declareBench } from './bench.ts';
import { declareBroker } from './broker.ts';
import { declareCluster } from './cluster.ts';
import { groupsWithConnectionLast, type Host } from './command.ts';
import { declareCompletion } from './completion.ts';
import { declareDlq } from './dlq.ts';
import { declareGroup } from './group.ts';
import { declareLoad } from './load.ts';
import { declareMessage } from './message.ts';
import { declarePartition } from './partition.ts';
import { declareQueue } from './queue.ts';
import { declareQuorum } from './quorum.ts';
import { declareReassign } from './reassign.ts';
import { declareRecords } from './records.ts';
import { declareSchedule } from './schedule.ts';
import { declareServer } from './server.ts';
import { declareSecurity } from './security.ts';
import { declareTopic } from './topic.ts';
import { declareTransaction } from './transaction.ts';

export function makeProgram(host: Host): Command {
  const program = new Command('tidemark')
    .description('A partitioned, replicated log cluster.')
    .version(VERSION, '--version', 'print the version')
    .helpOption('-h, --help', 'show help for a command')
    .showSuggestionAfterError(true)
    .showHelpAfterError('(add --help for the options)')
    .configureOutput({
      writeOut: (text) => void host.io.stdout.write(text),
      writeErr: (text) => void host.io.stderr.write(text),
    })
    .configureHelp({ groupItems: groupsWithConnectionLast })
    .exitOverride();
  // Subcommands inherit the settings above when they are created, so they must be declared afterwards.
  declareServer(host, program);
  declareTopic(host, program);
  declareRecords(host, program);
  declareMessage(host, program);
  declareGroup(host, program);
  declareQueue(host, program);
  declareDlq(host, program);
  declareSchedule(host, program);
  declareTransaction(host, program);
  declareCluster(host, program);
  declareBroker(host, program);
  declareLoad(host, program);
  declarePartition(host, program);
  declareReassign(host, program);
  declareQuorum(host, program);
  declareSecurity(host, program);
  declareBench(host, program);
  declareCompletion(host, program);
  program.addHelpText(
    'after',
    `
Start here:
  tidemark dev                                    a server on this machine, in the foreground
  tidemark topic create orders -p 3               a topic with three partitions
  printf 'a\\t1\\nb\\t2\\n' | tidemark produce orders -f '%k\\t%v\\n'
  tidemark consume orders --from start -e         everything in it, then stop

Exit codes: 0 ok, 1 failure, 2 usage, 3 unhealthy, 4 not found.`,
  );
  return program;
}
