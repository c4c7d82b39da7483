// Bundles an application with the published client as its README says, and runs it with and without the
// native codecs.
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import * as zlib from 'node:zlib';
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { compressionTypes } from '@tidemark/record';
import { temporaryFolder, TestBroker } from '../../../packages/server/broker/test/harness.ts';
import { ROOT } from './installed-project.ts';

const run = promisify(execFile);
const BUILT_IN = ['none', 'gzip', ...('zstdCompressSync' in zlib ? ['zstd'] : [])];
const TIMESTAMP_MS = Date.now();

/** Sends, consumes and works on the queue of each codec, and prints the outcomes. */
const APPLICATION = `
import { connect, Consumer, Producer } from '@tidemark/client';
const [address, format] = process.argv.slice(2);
const brokers = [address];
async function send(type) {
  const producer = new Producer({ brokers, config: { 'compression.type': type } });
  await producer.send({ topic: 'sent', value: 'x'.repeat(100_000) }).finally(() => producer.close());
  return 'sent';
}
async function consume(type) {
  const consumer = new Consumer({ brokers });
  consumer.assign([{ topic: format + type, partition: 0, position: 'start' }]);
  try {
    for await (const record of consumer) return record.value.length + ' bytes at ' + record.timestampMs;
  } finally {
    await consumer.close();
  }
}
function work(type) {
  let tidemark;
  return new Promise((resolve, onError) => {
    tidemark = connect(brokers, { onError });
    tidemark.queue(format + type).process((job) => resolve('attempt ' + job.attempt));
  }).finally(() => tidemark.close());
}
const outcomes = (type) => Promise.all([send, consume, work].map((step) => step(type).catch((error) => error.message)));
Promise.all(process.argv.slice(4).map(outcomes)).then((all) => console.log(JSON.stringify(all)));
`;

describe('a bundled client @extended', () => {
  let folder: string;
  let broker: TestBroker;
  let brokers: string[];

  before(async () => {
    folder = temporaryFolder();
    await run(process.execPath, [join(ROOT, 'tools/build/pack.js'), folder], { cwd: ROOT });
    const readme = readFileSync(join(ROOT, 'packages/client/README.npm.md'), 'utf8');
    const [commands] = /^esbuild [^`]+/m.exec(readme)!;
    const modules = join(ROOT, 'node_modules');
    const env = {
      PATH: `${modules}/.bin:${process.env['PATH']!}`,
      NODE_PATH: `${folder}/packages:${modules}`,
    };
    writeFileSync(join(folder, 'app.js'), APPLICATION);
    const { stderr } = await run(
      'sh',
      ['-ec', commands.replaceAll('--bundle', '--bundle --minify --log-level=warning')],
      { cwd: folder, env },
    );
    expect(stderr).to.equal('');
    broker = await TestBroker.start();
    brokers = [`127.0.0.1:${broker.port}`];
    await broker.createTopic('sent');
  });
  afterEach(() => rmSync(join(folder, 'out/node_modules'), { recursive: true, force: true }));
  after(async () => {
    await broker.stop();
    rmSync(folder, { recursive: true });
  });

  for (const format of ['cjs', 'mjs']) {
    it(`names a missing codec, and loses no job until it is installed (${format})`, async () => {
      const admin = new Admin({ brokers });
      for (const type of compressionTypes) {
        await admin.queues.create(format + type, { partitions: 1 });
        const producer = new Producer({ brokers, config: { 'compression.type': type } });
        await producer.send({
          topic: format + type,
          value: `"${'x'.repeat(998)}"`,
          timestampMs: TIMESTAMP_MS,
        });
        await producer.close();
      }
      await admin.close();
      const outcomes = async (types: readonly string[]): Promise<string[][]> => {
        const { stdout } = await run(
          process.execPath,
          [join(folder, `out/app.${format}`), ...brokers, format, ...types],
          { env: {} },
        );
        return JSON.parse(stdout) as string[][];
      };
      const success = () => ['sent', `1000 bytes at ${TIMESTAMP_MS}`, 'attempt 1'];
      expect(await outcomes(BUILT_IN)).to.deep.equal(BUILT_IN.map(success));

      const native = compressionTypes.filter((type) => !BUILT_IN.includes(type));
      const libraries = new Set<string>();
      for (const message of (await outcomes(native)).flat()) {
        expect(message)
          .to.match(/^UNSUPPORTED_COMPRESSION_TYPE.*cannot load the \w+ codec/)
          .and.not.to.match(/corrupt|skip/i);
        libraries.add(/Install (\S+)/.exec(message)![1]!);
      }
      for (const library of libraries) {
        const link = join(folder, 'out/node_modules', library);
        mkdirSync(join(link, '..'), { recursive: true });
        symlinkSync(join(ROOT, 'node_modules', library), link);
      }
      expect(await outcomes(native)).to.deep.equal(native.map(success));
    });
  }
});
