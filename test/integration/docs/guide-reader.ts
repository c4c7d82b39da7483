// Follows the steps of a guide as a reader does: in an empty folder, against a new `tidemark dev`.
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { Program } from '../../clients/program.ts';
import { createGoModule, go, GO_VARIABLES, PYTHON, PYTHON_VARIABLES } from '../../clients/toolchains.ts';
import { CLI } from '../start-server.ts';
import { FRAME_MARK, type Step, type Syntax } from './guide-page.ts';
import { ROOT } from './installed-project.ts';

/** The address of `tidemark dev`, and one or all of those of the compose cluster. */
const ADDRESSES = /127\.0\.0\.1:1?9290(,127\.0\.0\.1:19[34]90)*/g;
const GO_PACKAGES = ['encoding/json', 'errors', 'fmt', 'strings', 'time'];

function write(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text, { mode: 0o755 });
}

/** Replaces each snippet with a file that has it in its frame, and with the command that runs the file. */
export function withFrames(steps: readonly Step[], frames: ReadonlyMap<Syntax, string>): Step[] {
  return steps.flatMap((step): Step[] => {
    if (step.kind !== 'snippet') return [step];
    const { line, tab, syntax, output } = step;
    const [name, command] = {
      js: [`line${line}.js`, `node line${line}.js`] as const,
      python: [`line${line}.py`, `python line${line}.py`] as const,
      go: [`line${line}/main.go`, `go run ./line${line}`] as const,
    }[syntax];
    const imports = GO_PACKAGES.filter((path) => step.code.includes(`${path.split('/').at(-1)!}.`));
    const code = frames
      .get(syntax)!
      .replace('import (', `import (${imports.map((path) => `"${path}";`).join('')}`)
      .replace(new RegExp(`^(\\s*?)(//|#) ${FRAME_MARK}`, 'm'), (_, indent: string) =>
        step.code.replace(/^(?=.)/gm, indent.replaceAll('\n', '')),
      );
    return [
      { line, tab, kind: 'file', name, code },
      { line, tab, kind: 'command', command, output },
    ];
  });
}

/**
 * Writes the commands that guides use into `folder`. Linking takes most of Go's time, so the Go programs of
 * all pages become packages of one program, which `go run` starts.
 */
export async function installCommands(folder: string, pages: ReadonlyMap<string, Step[]>): Promise<void> {
  const programs: string[] = [];
  for (const [page, steps] of pages) {
    for (const step of steps) {
      if (step.kind !== 'file' || !step.name.endsWith('/main.go')) continue;
      programs.push(`${page}/${dirname(step.name)}`);
      // Without an address, the library uses TIDEMARK_BROKERS.
      const code = step.code.replace('package main', 'package program').replace('func main()', 'func Main()');
      write(join(folder, page, step.name), code.replace(ADDRESSES, ''));
    }
  }
  write(
    join(folder, 'main.go'),
    `package main
    import ("os"; ${programs.map((path, at) => `p${at} "app/${path}"`).join(';')})
    var programs = map[string]func(){${programs.map((path, at) => `"${path}": p${at}.Main`).join()}}
    func main() { programs[os.Args[1]]() }`,
  );
  await createGoModule(folder);
  await go(folder, 'build', '-ldflags=-s');
  const commands = {
    node: `exec '${process.execPath}' "$@"`,
    tidemark: `exec '${process.execPath}' '${CLI}' "$@"`,
    python: `exec '${PYTHON}' "$@"`,
    pytest: `exec '${PYTHON}' -m pytest "$@"`,
    go: `[ "$1" = run ] && exec '${folder}/app' "$GUIDE/\${2#./}"\nPATH=\${PATH#*:} exec go "$@"`,
  };
  for (const [name, script] of Object.entries(commands))
    write(join(folder, 'bin', name), `#!/bin/sh\n${script}\n`);
}

export class GuideReader {
  readonly #folder: string;
  readonly #variables: Record<string, string>;
  readonly #started: Program[] = [];

  /** `commands` is the folder of `installCommands`, and `folder` is empty. */
  constructor(commands: string, page: string, folder: string) {
    this.#folder = folder;
    this.#variables = {
      ...PYTHON_VARIABLES,
      ...GO_VARIABLES,
      PATH: `${commands}/bin:${process.env['PATH']}`,
      GUIDE: page,
      no_proxy: '127.0.0.1',
    };
    symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
    write(join(folder, 'package.json'), '{ "type": "module" }');
  }

  async follow(steps: readonly Step[]): Promise<void> {
    const dev = this.#start(`tidemark dev --port 0 --kafka-port 0 --dir data -o json`);
    await dev.until(() => dev.lines.length > 0);
    const address = (JSON.parse(dev.lines[0]!) as { addresses: { CLIENT: string } }).addresses.CLIENT;
    this.#variables['TIDEMARK_BROKERS'] = address;
    for (const step of steps) {
      if (step.kind === 'file') {
        write(join(this.#folder, step.name), step.code.replace(ADDRESSES, address));
        if (step.name.endsWith('_test.go')) await createGoModule(this.#folder);
      } else if (step.kind === 'command') {
        await this.#type(step.command.replace(ADDRESSES, address), step.output, `line ${step.line}`);
      }
    }
  }

  /** Ends the programs that still run, the server last. */
  async stop(): Promise<void> {
    const [dev, ...others] = this.#started;
    await Promise.all(others.map((program) => program.end('SIGKILL')));
    await dev?.end('SIGTERM');
  }

  async #type(command: string, shown: readonly string[] | undefined, where: string): Promise<void> {
    if (command.endsWith(' &')) {
      this.#start(command.slice(0, -2));
      return;
    }
    const variable = /^(\w+)=\S+$/.exec(command)?.[1];
    const program = this.#start(variable === undefined ? command : `${command}; echo "$${variable}"`);
    const expected = shown?.filter((line) => line !== '^C');
    const isInterrupted = shown?.at(-1) === '^C';
    if (isInterrupted) await program.until(() => program.lines.length >= expected!.length);
    const code = await program.end(isInterrupted ? 'SIGINT' : undefined);
    const report = [`${where}: ${command}`, ...program.lines, program.stderr].join('\n');
    expect(code, report).to.equal(0);
    if (variable !== undefined) this.#variables[variable] = program.lines[0]!;
    else if (expected !== undefined) expect(program.lines, report).to.deep.equal(expected);
  }

  /** Bash replaces itself with a single command, so signals reach that command. */
  #start(command: string): Program {
    const program = new Program(['bash', '-eo', 'pipefail', '-c', command], this.#folder, this.#variables);
    this.#started.push(program);
    return program;
  }
}
