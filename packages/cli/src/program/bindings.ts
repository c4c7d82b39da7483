// Declares `bind`, `unbind` and `bindings`, which `tidemark group` and `tidemark queue` both have.
import { Argument, type Command } from 'commander';
import { collectRepeatedOption, setLazyAction, withClusterOptions, type ProgramHost } from './command.ts';

const load = () => import('../commands/group/bindings.ts');

export function declareBindingCommands(host: ProgramHost, parent: Command, subject: 'group' | 'queue'): void {
  const change = (name: string): Command =>
    withClusterOptions(parent.command(name))
      .addArgument(
        new Argument(
          `<${subject}>`,
          subject === 'group' ? 'ID of a group; it need not exist' : 'name of a queue',
        ),
      )
      .addArgument(new Argument('<topic>', 'name of a topic'))
      .option(
        '--pattern <pattern>',
        'routing keys; * is one word, # any number of words; repeat for more',
        collectRepeatedOption,
      )
      .option('--key <routing-key>', 'exactly this routing key; repeat for more', collectRepeatedOption)
      .option('--selector <selector>', 'a condition on the headers; repeat for more', collectRepeatedOption)
      .option('--fanout', 'all records');

  setLazyAction(
    host,
    change('bind')
      .description(`Route the matching records of a topic to a ${subject}, from now on`)
      .addHelpText(
        'after',
        `
Examples:
  tidemark ${subject} bind mails orders --pattern 'order.*.paid' --key refund
  tidemark ${subject} bind mails orders --selector "region = 'eu'"`,
      ),
    async () => (await load())[subject === 'group' ? 'addGroupBindings' : 'addQueueBindings'],
  );
  setLazyAction(
    host,
    change('unbind').description('Remove bindings; records that have matched before are still delivered'),
    async () => (await load()).removeBindings,
  );
  setLazyAction(
    host,
    withClusterOptions(parent.command('bindings'))
      .description('List bindings')
      .addArgument(new Argument(`[${subject}]`, `only those of this ${subject}`))
      .option('--topic <topic>', 'only those to this topic'),
    async () => (await load()).showBindings,
  );
}
