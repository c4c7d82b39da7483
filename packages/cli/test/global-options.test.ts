// Connection options and `-o` before the name of a command.
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import type { Command } from 'commander';
import { Interruption, makeProgram, moveGlobalOptions, runCommandLine } from '@tidemark/cli';

const streams = () => ({
  stdin: new PassThrough(),
  stdout: new PassThrough(),
  stderr: new PassThrough(),
  environment: {},
});

async function run(line: string): Promise<{ code: number; output: string }> {
  const io = streams();
  const code = await runCommandLine(line.split(' '), io, new Interruption());
  return {
    code,
    output: (await text(io.stdout.end())) + (await text(io.stderr.end())),
  };
}

describe('options before the command', () => {
  const program = makeProgram({
    io: streams(),
    interruption: new Interruption(),
    setExitCode: () => undefined,
  });
  const moved = (line: string): string => moveGlobalOptions(program, line.split(' ')).join(' ');

  it('reach every command that has them', () => {
    let checked = 0;
    const check = (command: Command, path: string): void => {
      for (const { long, short, helpGroupHeading } of command.options) {
        if (helpGroupHeading !== 'Connection options:' && long !== '--output') continue;
        for (const given of [
          `${long} topic`,
          `${long}=a=b`,
          ...(short === undefined ? [] : [`${short} x`, `${short}x`]),
        ]) {
          expect(moved(`${given} ${path} argument`)).to.equal(`${path} ${given} argument`);
          checked++;
        }
      }
      for (const child of command.commands) {
        for (const name of [child.name(), ...child.aliases()]) check(child, `${path} ${name}`.trim());
      }
    };
    check(program, '');
    expect(checked).to.be.above(1_000);
  });

  it('keep their order, and may also stand between the words of a command', () => {
    expect(moved('-X a=1 topic -X b=2 list -X c=3')).to.equal('topic list -X a=1 -X b=2 -X c=3');
    expect(moved('produce orders -k --brokers')).to.equal('produce orders -k --brokers');
  });

  it('are checked by the command, and yield to a later value', async () => {
    const cases: readonly (readonly [string, number, RegExp])[] = [
      ['--brokers 127.0.0.1:1 topic list', 1, /127\.0\.0\.1:1\b/],
      ['--brokers 127.0.0.1:1 topic list --brokers 127.0.0.1:2', 1, /127\.0\.0\.1:2\b/],
      ['--timeout soon topic list', 2, /--timeout must be a duration/],
      ['-o yaml consume orders', 2, /Allowed choices are jsonl, json, table/],
      ['--brokers a:1 server', 2, /unknown option '--brokers'/],
      ['--brokers a:1 topics list', 2, /unknown command 'topics'/],
      ['--brokers a:1 topic --help', 0, /^Usage: tidemark topic/],
      ['--brokers a:1 help topic', 0, /^Usage: tidemark topic/],
      ['--brokers', 2, /^Usage: tidemark/],
    ];
    for (const [line, code, output] of cases) {
      const outcome = await run(line);
      expect(outcome.output, line).to.match(output);
      expect(outcome.code, line).to.equal(code);
    }
  });
});
