// Walks the tree of commands, and checks that `-y` and `-` mean the same in each of them.
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import type { Command } from 'commander';
import { fileParameters, Interruption, makeProgram, moveGlobalOptions, runCommandLine } from '@tidemark/cli';
import { TestBroker } from '../../../packages/server/broker/test/harness.ts';
import { runInProcess } from '../start-server.ts';

/** What a command needs besides its required arguments and options to get as far as reading its file. */
const FURTHER_WORDS: Readonly<Record<string, readonly string[]>> = {
  'debug bundle': ['--file', '-'],
  'profile create': ['--user', 'ann'],
};
/** The parameters that write a file, with a part of their output. */
const OUTPUTS: Readonly<Record<string, string>> = {
  'topic export --file': 'topics:',
  'debug bundle --file': '\x1f',
};
const WAS_READ = 'standard input was read';

const streams = () => ({
  stdin: new Readable({
    read() {
      this.destroy(new Error(WAS_READ));
    },
  }),
  stdout: new PassThrough(),
  stderr: new PassThrough(),
});

function* leaves(command: Command, path: readonly string[] = []): Generator<[readonly string[], Command]> {
  if (command.commands.length === 0) yield [path, command];
  for (const child of command.commands) yield* leaves(child, [...path, child.name()]);
}

/** Gives `-` for the parameter `name`, and `1` for everything else that is required. */
function wordsWithDash({ registeredArguments, options }: Command, name: string): readonly string[] {
  return [
    ...registeredArguments.flatMap((each) => (`<${each.name()}>` === name ? '-' : each.required ? '1' : [])),
    ...options.flatMap(({ long, mandatory }) =>
      long === name ? [long, '-'] : mandatory ? [long!, '1'] : [],
    ),
  ];
}

describe('every command', () => {
  const program = makeProgram({
    io: { ...streams(), environment: {} },
    interruption: new Interruption(),
    setExitCode: () => undefined,
  });
  let broker: TestBroker;
  let environment: Record<string, string>;

  before(async () => {
    broker = await TestBroker.start();
    await broker.createTopic('1');
    environment = { TIDEMARK_BROKERS: `127.0.0.1:${broker.port}` };
  });
  after(() => broker.stop());

  it('accepts -y before and after its name', async () => {
    for (const [path, { options }] of leaves(program)) {
      expect(
        options.map(({ flags }) => flags),
        path.join(' '),
      ).to.include('-y, --yes');
      expect(moveGlobalOptions(program, ['-y', ...path])).to.deep.equal([...path, '-y']);
    }
    const code = async (line: string) => (await runInProcess(line.split(' '), '', environment)).code;
    expect(await code('topic create old -y')).to.equal(0);
    expect(await code('topic delete old')).to.equal(2);
    expect(await code('-y topic delete old')).to.equal(0);
  });

  it('takes - for standard input or output if its help says so, and refuses it for other files @extended', async () => {
    const checked = new Set<string>();
    for (const [path, command] of leaves(program)) {
      for (const { name, acceptsDash } of fileParameters(command)) {
        const isShared = command.options.some(
          (each) => each.long === name && each.helpGroupHeading === 'Connection options:',
        );
        const title = isShared ? name : [...path, name].join(' ');
        if (checked.has(title)) continue;
        checked.add(title);
        const io = { ...streams(), environment };
        const output = Promise.all([text(io.stdout), text(io.stderr)]);
        const words = [...path, ...wordsWithDash(command, name), ...(FURTHER_WORDS[path.join(' ')] ?? [])];
        await runCommandLine(words, io, new Interruption());
        io.stdout.end();
        io.stderr.end();
        const [stdout, stderr] = await output;
        if (title in OUTPUTS) expect(stdout, title).to.contain(OUTPUTS[title]);
        else expect(stderr, title).to.contain(acceptsDash ? WAS_READ : `${name} cannot use standard input`);
      }
    }
    expect(checked.size).to.be.above(25);
  });

  it('refuses to read standard input twice', async () => {
    const { code, stderr } = await runInProcess(
      ['produce', '1', '--command-config', '-'],
      'client.id=a\n',
      environment,
    );
    expect(stderr).to.contain('standard input is needed twice');
    expect(code).to.equal(2);
  });
});
