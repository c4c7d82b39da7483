// Declares `tidemark completion SHELL` and the hidden command `tidemark __complete`, which the completion
// scripts call.
import { Argument, type Command } from 'commander';
import { setLazyAction, withOutputOption, type ProgramHost } from './command.ts';

export function declareCompletionCommands(host: ProgramHost, program: Command): void {
  const completion = withOutputOption(program.command('completion'), ['table', 'json'])
    .description('Print the completion script of a shell')
    .addArgument(new Argument('<shell>', 'shell').choices(['bash', 'zsh', 'fish']))
    .addHelpText(
      'after',
      `
  bash  source <(tidemark completion bash)
  zsh   source <(tidemark completion zsh)
  fish  tidemark completion fish | source`,
    );
  setLazyAction(
    host,
    completion,
    async () => (await import('../commands/completion/completion.ts')).printCompletion,
  );

  const complete = program
    .command('__complete', { hidden: true })
    .argument('[words...]')
    .allowUnknownOption(true)
    .helpOption(false);
  setLazyAction(host, complete, async () => {
    const { completeCommandLine: run } = await import('../commands/completion/complete.ts');
    return (context, words) => run(context, words, program);
  });
}
