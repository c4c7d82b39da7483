// Declares `tidemark queue ...`.
import { Argument, Option, type Command } from 'commander';
import { queueFlags } from '../generated/queue-flags.ts';
import { declareBindingCommands } from './bindings.ts';
import {
  collectRepeatedOption,
  countArgument,
  durationArgument,
  setLazyAction,
  withClusterOptions,
  type ProgramHost,
} from './command.ts';

const load = () => import('../commands/queue/queues.ts');
const loadJobs = () => import('../commands/queue/jobs.ts');
const loadResults = () => import('../commands/queue/results.ts');
const loadClose = () => import('../commands/dlq/close.ts');
const loadDefinition = () => import('../commands/queue/definition.ts');
const queue = (): Argument => new Argument('<queue>', 'name of a queue');
const jobId = (): Argument => new Argument('<id>', 'ID of a job');
const deadJobs = (): Argument =>
  new Argument('[job...]', 'IDs of dead jobs, or TOPIC:PARTITION:OFFSET of their records');

export function declareQueueCommands(host: ProgramHost, program: Command): void {
  const queues = program
    .command('queue')
    .description('Create, inspect, pause and bind job queues, and resend or discard their dead jobs');

  setLazyAction(
    host,
    withClusterOptions(queues.command('list').alias('ls')).description(
      'List the queues with the number of jobs in each state',
    ),
    async () => (await load()).listQueues,
  );
  setLazyAction(
    host,
    withClusterOptions(queues.command('describe'))
      .description('Show the options, the number of jobs in each state, the workers and the bindings')
      .addArgument(queue()),
    async () => (await load()).describeQueue,
  );
  setLazyAction(
    host,
    withClusterOptions(queues.command('jobs'))
      .description('List jobs with their worker, age and last error')
      .addArgument(queue())
      .addOption(
        new Option('--state <state>', 'only jobs in this state').choices([
          'waiting',
          'delayed',
          'waiting-children',
          'active',
          'retrying',
          'dead',
          'completed',
        ]),
      )
      .option('-n, --num <count>', 'at most this many per state', countArgument('--num', 1), 100)
      .option('--after <record>', 'with --state: continue where the previous list has ended'),
    async () => (await loadJobs()).listJobs,
  );
  setLazyAction(
    host,
    withClusterOptions(queues.command('pause'))
      .description('Stop the delivery of jobs to all workers; running jobs finish')
      .addArgument(queue()),
    async () => (await load()).pauseQueue,
  );
  setLazyAction(
    host,
    withClusterOptions(queues.command('resume'))
      .description('Deliver the jobs of a paused queue again')
      .addArgument(queue()),
    async () => (await load()).resumeQueue,
  );
  setLazyAction(
    host,
    withClusterOptions(queues.command('drain').alias('purge'))
      .description('Remove all waiting and retrying jobs; active and dead jobs stay')
      .option('--delayed', 'also remove delayed jobs')
      .addArgument(queue()),
    async () => (await load()).drainQueue,
  );
  declareDefinitionCommands(host, queues);
  setLazyAction(
    host,
    withClusterOptions(queues.command('find'))
      .description('Show the job with an ID: its state, result, failures, progress and log')
      .addArgument(queue())
      .addArgument(jobId()),
    async () => (await loadJobs()).findJob,
  );
  setLazyAction(
    host,
    withClusterOptions(queues.command('cancel'))
      .description('Cancel the job with an ID, also if it is running')
      .addArgument(queue())
      .addArgument(jobId()),
    async () => (await loadJobs()).cancelJob,
  );
  setLazyAction(
    host,
    withClusterOptions(queues.command('run-now'))
      .description('End the delay or the backoff of the job with an ID')
      .addArgument(queue())
      .addArgument(jobId()),
    async () => (await loadJobs()).runJobNow,
  );
  setLazyAction(
    host,
    withClusterOptions(queues.command('resend'))
      .description('Add dead jobs to their queue again, with new attempts')
      .addArgument(queue())
      .addArgument(deadJobs())
      .option('--id <id>', 'an ID that has the form of a record; repeat for more', collectRepeatedOption)
      .option('--all', 'all jobs that are dead now'),
    async () => (await loadClose()).resendDeadJobs,
  );
  setLazyAction(
    host,
    withClusterOptions(queues.command('discard'))
      .description('Remove jobs from the list of dead jobs; this cannot be undone')
      .addArgument(queue())
      .addArgument(deadJobs())
      .option('--id <id>', 'an ID that has the form of a record; repeat for more', collectRepeatedOption)
      .option('--all', 'all jobs that are dead now'),
    async () => (await loadClose()).discardDeadJobs,
  );
  declareResultCommands(host, queues);
  declarePushCommand(host, queues);
  declareBindingCommands(host, queues, 'queue');
}

function declarePushCommand(host: ProgramHost, queues: Command): void {
  setLazyAction(
    host,
    withClusterOptions(queues.command('push'), ['table', 'json', 'jsonl'])
      .description('Run a worker that posts each job to a URL, as a signed webhook')
      .addArgument(queue())
      .argument('<url>', 'http or https URL of the receiver')
      .requiredOption('--secret-file <file>', 'sign with each secret in this file, one whsec_... per line')
      .option('--header-file <file>', 'also send the headers in this file, one "Name: value" per line')
      .option('--receiver-ca <file>', 'trust only the certificate authorities in this PEM file for the URL')
      .option('--concurrency <count>', 'how many posts run at once', countArgument('--concurrency', 1), 10)
      .option(
        '--post-timeout <duration>',
        'limit for one post, unless the job has its own timeout (default: 30s)',
        durationArgument('--post-timeout'),
      )
      .option(
        '--max-pause <duration>',
        'longest pause between posts while the receiver is failing (default: 10s)',
        durationArgument('--max-pause'),
      )
      .addHelpText(
        'after',
        `
A 2xx response completes the job, and its JSON body is the result. 429 postpones the job, and 410 ends the command. Any other response fails the attempt.
Jobs use no attempts while the receiver cannot be reached. All rules are in docs/reference/http.md.`,
      ),
    async () => (await import('../commands/push/push.ts')).pushJobs,
  );
}

function declareResultCommands(host: ProgramHost, queues: Command): void {
  setLazyAction(
    host,
    withClusterOptions(queues.command('wait'))
      .description('Wait until a job has ended, and print its result')
      .addArgument(queue())
      .addArgument(jobId())
      .option(
        '--max-wait <duration>',
        'fail after this time (default: no limit)',
        durationArgument('--max-wait'),
      ),
    async () => (await loadResults()).waitForJob,
  );
  setLazyAction(
    host,
    withClusterOptions(queues.command('events'))
      .description('Print the events of a queue as they happen, or all events of one job')
      .addArgument(queue())
      .argument('[id]', 'ID of a job')
      .option('--after <position>', 'continue after the event with this position, from -o json')
      .option('-n, --num <count>', 'stop after this many events', countArgument('--num', 1)),
    async () => (await loadResults()).followEvents,
  );
}

/** `parseQueueFlags` reads these flags. */
function withQueueOptions(command: Command): Command {
  for (const flag of queueFlags) {
    const option = new Option(flag.usage, flag.help);
    command.addOption('choices' in flag ? option.choices(flag.choices) : option);
  }
  return command.option('--dry-run', 'only check whether it would succeed');
}

function declareDefinitionCommands(host: ProgramHost, queues: Command): void {
  setLazyAction(
    host,
    withQueueOptions(withClusterOptions(queues.command('create')))
      .description('Create a queue with its topics')
      .argument('<name>', 'name of the new queue')
      .option(
        '-p, --partitions <count>',
        'number of partitions (default: num.partitions)',
        countArgument('--partitions', 1),
      )
      .option(
        '-r, --replicas <count>',
        'replication factor (default: default.replication.factor)',
        countArgument('--replicas', 1),
      )
      .option('--adopt', 'take over existing topics and a group with its names; their records become jobs')
      .option('--if-not-exists', 'succeed without a change if the queue exists'),
    async () => (await loadDefinition()).createQueue,
  );
  setLazyAction(
    host,
    withQueueOptions(withClusterOptions(queues.command('alter')))
      .description('Change options of a queue; the others keep their values')
      .addArgument(queue()),
    async () => (await loadDefinition()).alterQueue,
  );
  setLazyAction(
    host,
    withClusterOptions(queues.command('delete'))
      .description('Delete a queue with its bindings and all its jobs, also the dead ones')
      .addArgument(queue()),
    async () => (await loadDefinition()).deleteQueue,
  );
}
