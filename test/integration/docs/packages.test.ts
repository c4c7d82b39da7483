// Tests the published packages as installed by users, all examples of their READMEs, and the project of
// Getting started.
import { mkdir, readdir, realpath, readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { ServerProcess } from '@tidemark/launcher';
import { InstalledProject, ROOT } from './installed-project.ts';
import { examplesIn, type Example } from './markdown-examples.ts';

const resolve = createRequire(import.meta.url).resolve;
const TSC = resolve('typescript/bin/tsc');
const MOCHA = resolve('mocha/bin/mocha.js');

/** The server address that the READMEs use. */
const DEFAULT_ADDRESS = '127.0.0.1:9290';

const COMPILER_OPTIONS = {
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  target: 'es2022',
  lib: ['es2023'],
  module: 'node16',
  types: ['mocha'],
  // Also check the declarations of the packages.
  skipLibCheck: false,
};

/** Writes and reads one record. The argument is the topic. */
const ROUND_TRIP = `
import { Consumer, Producer, stringDeserializer, type Receipt } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
async function roundTrip(): Promise<void> {
  const brokers = [process.env['BROKER'] ?? ''];
  const topic = process.argv[2] ?? '';
  const admin = new Admin({ brokers });
  await admin.topics.create({ name: topic, partitions: 1 });
  const producer = new Producer({ brokers, config: { 'compression.type': 'snappy' } });
  const receipt: Receipt = await producer.send({ topic, value: 'there and back' });
  const consumer = new Consumer({ brokers, valueDeserializer: stringDeserializer });
  consumer.assign([{ topic, partition: receipt.partition, position: 'start' }]);
  for await (const { value } of consumer) {
    const text: string | null = value;
    console.log(text);
    break;
  }
  await Promise.all([consumer.close(), producer.close(), admin.close()]);
}
void roundTrip();
`;

async function readmes(): Promise<readonly Example[]> {
  const links = join(ROOT, 'node_modules/@tidemark');
  const targets = await Promise.all((await readdir(links)).map((name) => realpath(join(links, name))));
  const folders = targets
    .map((target) => relative(ROOT, target))
    .filter((folder) => folder.startsWith('packages/'));
  const files = folders.flatMap((folder) => [join(folder, 'README.md'), join(folder, 'README.npm.md')]);
  const found = await Promise.all(
    files.map(async (file) => {
      const text = await readFile(join(ROOT, file), 'utf8').catch(() => '');
      return examplesIn(file, text);
    }),
  );
  return found.flat();
}

describe('published packages @extended', () => {
  let project: InstalledProject;
  let server: ServerProcess;
  const sourceOf = new Map<Example, string>();
  const examples: Example[] = [];
  const cleanUp: (() => Promise<void>)[] = [];

  before(async () => {
    project = await InstalledProject.create(['@types/node', '@types/mocha']);
    cleanUp.unshift(() => project.dispose());
    server = new ServerProcess(join(project.folder, 'server'), {
      command: [join(project.folder, 'node_modules/tidemark/dist/main.js')],
      settings: {
        listeners: 'CLIENT://127.0.0.1:0,PEER://127.0.0.1:0,HTTP://127.0.0.1:0,CONSOLE://127.0.0.1:0',
        'group.initial.rebalance.delay.ms': '0',
      },
    });
    cleanUp.unshift(() => server.dispose());
    await server.start();
    examples.push(...(await readmes()).filter(({ notRun }) => notRun === undefined));
  });
  after(async () => {
    for (const step of cleanUp) await step();
  });

  it('compile in strict TypeScript as ES modules and CommonJS, with all README examples', async () => {
    await project.write('module.mts', ROUND_TRIP);
    await project.write('common.cts', ROUND_TRIP);
    await project.write(
      'testing.cts',
      `import { startCluster, type TestCluster } from '@tidemark/testing';
export const start: () => Promise<TestCluster> = () => startCluster({ brokers: 3 });\n`,
    );
    for (const [at, example] of examples.entries()) {
      if (example.language === 'sh') continue;
      sourceOf.set(example, `example-${at}`);
      const extension = example.language === 'ts' ? 'mts' : 'mjs';
      await project.write(
        `example-${at}.${extension}`,
        example.code.replaceAll(DEFAULT_ADDRESS, server.address),
      );
    }
    await project.write(
      'tsconfig.json',
      JSON.stringify({ compilerOptions: COMPILER_OPTIONS, include: ['*.*ts'] }),
    );
    await project.run(process.execPath, [TSC, '-p', '.']);
  });

  it('suggest the right setting name in compiler errors', async () => {
    const wrong: readonly (readonly [string, RegExp])[] = [
      ['config: { linger: 5 }', /Did you mean linger\.ms\?/],
      ['config: { lingerMs: 5 }', /Did you mean linger\.ms\?/],
      ["config: { 'queue.buffering.max.ms': 5 }", /Did you mean linger\.ms\?/],
      ["config: { bootstrapServers: 'a:9290' }", /Use the `brokers` option/],
      ['linger: 5', /Did you mean config: \{ 'linger\.ms'/],
    ];
    for (const [at, [options]] of wrong.entries()) {
      await project.write(
        `wrong-${at}.mts`,
        `import { Producer } from '@tidemark/client';\nnew Producer({ brokers: [], ${options} });\n`,
      );
    }
    const files = wrong.map((_, at) => `wrong-${at}.mts`);
    await project.write(
      'tsconfig.wrong.json',
      // The previous test has checked the declarations.
      JSON.stringify({ compilerOptions: { ...COMPILER_OPTIONS, skipLibCheck: true, noEmit: true }, files }),
    );
    const failure = await project.run(process.execPath, [TSC, '-p', 'tsconfig.wrong.json']).then(
      () => '',
      (error: unknown) => (error as Error).message,
    );
    for (const [at, [, hint]] of wrong.entries()) {
      const message = failure.split('\n').find((line) => line.startsWith(`wrong-${at}.mts`));
      expect(message, failure).to.match(hint);
    }
  });

  for (const file of ['module.mjs', 'common.cjs']) {
    it(`send a record to an installed server and read it back with ${file}`, async () => {
      const topic = file.replace('.', '-');
      const output = await project.run(process.execPath, [file, topic], { BROKER: server.address });
      expect(output).to.equal('there and back\n');
    });
  }

  it('contain the console and the licenses of its libraries', async () => {
    const get = async (path: string) => (await fetch(`http://${server.listeners.CONSOLE!}/${path}`)).text();
    expect(await get('')).to.contain('main.js');
    expect(await get('main.js')).to.contain('Log in');
    expect(await get('api/clients')).to.contain('"unreachable":[]');
    expect(await get('licenses.txt')).to.match(/contains preact:[^]+Copyright/);
    await project.run('grep', ['-rq', 'The console contains preact', 'node_modules/tidemark/dist']);
  });

  it('share all classes between `import` and `require`, and between the entry points', async () => {
    const code = `
      import { Producer, TidemarkError } from '@tidemark/client';
      import * as admin from '@tidemark/client/admin';
      import { createRequire } from 'node:module';
      const load = createRequire(${JSON.stringify(pathToFileURL(join(project.folder, 'x.js')).href)});
      const [common, commonAdmin] = [load('@tidemark/client'), load('@tidemark/client/admin')];
      const isOneError = [admin, common, commonAdmin].every((each) => each.TidemarkError === TidemarkError);
      console.log(isOneError && common.Producer === Producer && commonAdmin.Admin === admin.Admin && !('Admin' in common));`;
    expect(await project.run(process.execPath, ['--input-type=module', '-e', code])).to.equal('true\n');
  });

  it('run the project of Getting started', async () => {
    const page = await readFile(join(ROOT, 'docs/guides/getting-started.md'), 'utf8');
    await mkdir(join(project.folder, 'shop'));
    await project.write('shop/package.json', '{ "type": "module" }');
    for (const [, name, code] of page.matchAll(/^`([\w.]+\.js)`:\n\n```js\n([^]*?)^```$/gm))
      await project.write(`shop/${name!}`, code!.replaceAll(DEFAULT_ADDRESS, server.address));
    const [, shown] = /^\$ node send\.js\n([^$`]+)/m.exec(page)!;
    expect(await project.run(process.execPath, ['shop/send.js'])).to.equal(shown);
    await project.run(process.execPath, ['--test', 'shop/mail.test.js']);
  });

  it('run all README examples', async () => {
    expect(examples.length).to.be.above(6);
    for (const example of examples) {
      const { where, language, code, runner } = example;
      const source = `${sourceOf.get(example) ?? ''}.mjs`;
      const [command, args] =
        language === 'sh'
          ? (['bash', ['-e', '-o', 'pipefail', '-c', code]] as const)
          : ([process.execPath, [...runnerArguments(runner), source]] as const);
      // If an example waits for a record that never arrives, the time limit of `run` ends it.
      await project.run(command, args, { TIDEMARK_BROKERS: server.address }).catch((cause: unknown) => {
        throw new Error(`the example at ${where} failed`, { cause });
      });
    }
  });
});

function runnerArguments(runner: string | undefined): readonly string[] {
  switch (runner) {
    case undefined:
      return [];
    case 'mocha':
      return [MOCHA, '--no-package'];
    case 'node --test':
      return ['--test'];
    default:
      throw new Error(`no support for examples with ${runner}`);
  }
}
