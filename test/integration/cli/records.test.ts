// Producing and consuming on the command line: files, pipes, formats, positions and interruptions.
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import {
  runCommand,
  startCommand,
  startServer,
  type RunningCommand,
  type ServerProcess,
} from '../start-server.ts';

describe('tidemark produce and consume', () => {
  let server: ServerProcess;
  let folder: string;

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'tidemark-cli-'));
    server = await startServer();
  });

  after(async () => {
    await server.dispose();
    await rm(folder, { recursive: true, force: true });
  });

  const cli = (args: readonly string[], input?: string | Uint8Array) => server.cli(args, input);

  async function topic(name: string, partitions = 1): Promise<string> {
    const { code, stderr } = await cli(['topic', 'create', name, '-p', String(partitions)]);
    expect(code, stderr).to.equal(0);
    return name;
  }

  /** Creates a topic with one partition and the values 0, 1, 2 ... */
  async function numbers(name: string, count: number): Promise<string> {
    await topic(name);
    const input = Array.from({ length: count }, (_, at) => `${at}\n`).join('');
    const { code, stderr } = await cli(['produce', name], input);
    expect(code, stderr).to.equal(0);
    return name;
  }

  async function lines(args: readonly string[]): Promise<string[]> {
    const { code, stdout, stderr } = await cli(args);
    expect(code, stderr).to.equal(0);
    return stdout.split('\n').slice(0, -1);
  }

  it('preserves a file byte for byte @extended', async () => {
    await topic('files');
    // Empty lines, CRLF, a tab, bytes that are not valid UTF-8, and no newline at the end.
    const content = Buffer.concat([
      Buffer.from('one\n\ntwo\r\n\tthree ü\n'),
      Buffer.from([0xff, 0xfe, 0x0a]),
      Buffer.from('last'),
    ]);
    const path = join(folder, 'input');
    await writeFile(path, content);
    const produced = await cli(['produce', 'files', '--file', path]);
    expect(produced).to.include({ code: 0, stdout: '' });
    expect(produced.stderr).to.match(/^Produced 6 records, \d+ B in .* \(.*\/s\)\.\n$/);
    const consumed = await cli(['consume', 'files', '-e', '-f', '%v{hex}\\n']);
    const values = consumed.stdout
      .trimEnd()
      .split('\n')
      .map((hex) => Buffer.from(hex, 'hex'));
    expect(
      Buffer.concat(values.flatMap((value) => [value, Buffer.from('\n')]))
        .subarray(0, -1)
        .equals(content),
    ).to.equal(true);
  });

  it('copies a range of a topic, and filters records @extended', async () => {
    await topic('source', 2);
    const input = Array.from(
      { length: 20 },
      (_, at) => `${at % 2}\tk${at}\t${1_000 + at}\t{"n":${at}}\n`,
    ).join('');
    expect(
      (
        await cli(
          ['produce', 'source', '-f', '%p\\t%k\\t%T\\t%v\\n', '-H', 'via=cli', '-H', 'via=pipe'],
          input,
        )
      ).code,
    ).to.equal(0);
    const all = ['-e', '-f', '%p %k %T %h{json} %v\\n'];

    expect(await cli(['topic', 'copy', 'source', 'copied', '--create'])).to.include({ code: 0 });
    expect((await lines(['consume', 'copied', ...all])).sort()).to.deep.equal(
      (await lines(['consume', 'source', ...all])).sort(),
    );
    expect(await cli(['topic', 'copy', 'source', 'part', '--create', '--from', '2', '--to', '5'])).to.include(
      { code: 0 },
    );
    expect(await lines(['consume', 'part', ...all])).to.have.length(6);
    expect(await cli(['topic', 'copy', 'source', 'source'])).to.include({ code: 2 });

    const values = (...args: readonly string[]) => lines(['consume', 'source', '-f', '%v\\n', ...args]);
    expect(await values('--to', '1')).to.have.members(['{"n":0}', '{"n":1}']);
    expect(await values('-e', '--filter', 'json.n=7', '--filter', 'header.via=pipe')).to.deep.equal([
      '{"n":7}',
    ]);
    // Also where the limit ends in the last batch.
    for (const limit of ['5', '15']) {
      const stopped = await cli(['consume', 'source', '-e', '--filter', 'key=none', '--scan-limit', limit]);
      expect(stopped).to.include({ code: 1, stdout: '' });
      expect(stopped.stderr).to.include('the scan limit; 0 matched');
    }
    const inGroup = await cli([
      'consume',
      'source',
      '-g',
      'scan',
      '--filter',
      'key=none',
      '--scan-limit',
      '5',
    ]);
    expect(inGroup.stderr).to.include('the scan limit; 0 matched');
    const whole = ['consume', 'source', '-e', '--filter', 'key=none', '--scan-limit', '20'];
    expect(await cli(whole)).to.include({ code: 0, stdout: '' });
  });

  it('keeps a large file in order with compression @extended', async () => {
    const content = Array.from({ length: 20_000 }, (_, at) => `line ${at} ${'x'.repeat(at % 97)}\n`).join('');
    await topic('large');
    expect((await cli(['produce', 'large', '-z', 'zstd'], content)).code).to.equal(0);
    expect((await cli(['consume', 'large', '-e', '-f', '%v\\n'])).stdout === content).to.equal(true);
  });

  it('supports keys, headers, partitions, timestamps and tombstones', async () => {
    await topic('full', 3);
    const first = await cli(
      ['produce', 'full', '-f', '%p\\t%k\\t%T\\t%h\\t%v\\n', '-H', 'via=cli', '-Z'],
      '2\tk\t1767225600000\t{"a":"1"}\tvalue\n2\tgone\t1767225600001\t{}\t\n',
    );
    expect(first.code, first.stderr).to.equal(0);
    expect((await lines(['consume', 'full', '-e'])).map((line) => JSON.parse(line) as unknown)).to.deep.equal(
      [
        {
          topic: 'full',
          partition: 2,
          offset: 0,
          timestamp: 1_767_225_600_000,
          key: 'k',
          value: 'value',
          headers: { via: 'cli', a: '1' },
        },
        {
          topic: 'full',
          partition: 2,
          offset: 1,
          timestamp: 1_767_225_600_001,
          key: 'gone',
          value: null,
          headers: { via: 'cli' },
        },
      ],
    );
    expect((await cli(['consume', 'full', '-e', '-o', 'table'])).stdout).to.match(
      /^PARTITION +OFFSET +TIMESTAMP +KEY +VALUE\n +2 +0 +2026-01-01T00:00:00.000Z +k +value\n/,
    );
    expect(JSON.parse((await cli(['consume', 'full', '-e', '-o', 'json'])).stdout)).to.have.length(2);
  });

  it('copies records to another topic without loss @extended', async () => {
    await topic('original', 2);
    const records = [
      '{"partition":1,"timestamp":1767225600000,"key":"k","value":"","headers":{"trace":"a","2":"x","trace":"b","1":null}}',
      '{"partition":1,"timestamp":-1,"keyBase64":"/w==","value":null}',
      '{"partition":0,"timestamp":7,"key":null,"valueBase64":"AP8=","headers":[{"key":"n","valueBase64":"/w=="}]}',
    ];
    expect((await cli(['produce', 'original', '-i', 'json'], records.join('\n'))).code).to.equal(0);
    const original = await cli(['consume', 'original', '-e', '-o', 'json']);
    expect(original.stdout).to.contain(
      '{"key":"trace","value":"a"},{"key":"2","value":"x"},{"key":"trace","value":"b"}',
    );
    await topic('copy', 2);
    const { code, stderr } = await cli(['produce', 'copy', '-i', 'json'], original.stdout);
    expect(code, stderr).to.equal(0);
    const sorted = async (name: string) => (await lines(['consume', name, '-e'])).sort();
    expect(await sorted('copy')).to.deep.equal(
      (await sorted('original')).map((line) => line.replace('"topic":"original"', '"topic":"copy"')),
    );
    // A topic with fewer partitions can store the records if the given partitions are ignored.
    await topic('smaller', 1);
    const rejected = await cli(['produce', 'smaller', '-i', 'json'], original.stdout);
    expect(rejected.code).to.equal(4);
    expect(rejected.stderr).to.contain('--ignore partition');
    const kept = await cli(['produce', 'smaller', '-i', 'json', '--ignore', 'partition'], original.stdout);
    expect(kept.code, kept.stderr).to.equal(0);
  });

  it('keeps the order and duplicates of headers given with -H', async () => {
    await topic('given');
    await cli(['produce', 'given', '-H', 'a=1', '-H', '2=x', '-H', 'a=2', '-H', '1=y'], 'value');
    expect(await lines(['consume', 'given', '-e', '-f', '%h\\n'])).to.deep.equal(['a=1,2=x,a=2,1=y']);
  });

  it('sets the routing key, and shows and respects the access mode @extended', async () => {
    await topic('frozen');
    await cli(['produce', 'frozen', '--routing-key', 'a.b', '-H', 'routing-key=old'], 'value');
    await cli(['topic', 'alter', 'frozen', '--set', 'access.mode=read-only']);
    expect((await cli(['topic', 'describe', 'frozen', '-o', 'table'])).stdout).to.match(/ACCESS +read-only/);
    expect((await cli(['produce', 'frozen'], 'value')).stderr).to.include('--unset access.mode');
    const copied = await cli(['topic', 'copy', 'frozen', 'thawed', '--create', '-o', 'json']);
    expect(JSON.parse(copied.stdout), 'a null key has no bytes').to.include({ records: 1, bytes: 5 });
    expect(await lines(['consume', 'thawed', '-e', '-f', '%h\\n'])).to.deep.equal(['routing-key=a.b']);
    await cli(['topic', 'alter', 'frozen', '--set', 'access.mode=write-only']);
    const { stderr } = await cli(['message', 'find', 'frozen', '-H', 'routing-key=a.b']);
    expect(stderr).to.include('access.mode=write-only').and.not.include('acl add');
  });

  it('sends all records with the same key to one partition, with -f and with -k', async () => {
    await topic('keyed', 4);
    await cli(['produce', 'keyed', '-f', '%k %v\\n'], 'a 1\nb 2\na 3\nc 4\na 5\n');
    await cli(['produce', 'keyed', '-k', 'a'], '6\n7\n');
    const rows = (await lines(['consume', 'keyed', '-e', '-f', '%p %k %v\\n'])).map((line) =>
      line.split(' '),
    );
    expect(new Set(rows.filter(([, key]) => key === 'a').map(([partition]) => partition)).size).to.equal(1);
    expect(rows.filter(([, key]) => key === 'a').map(([, , value]) => value)).to.deep.equal([
      '1',
      '3',
      '5',
      '6',
      '7',
    ]);
    const { stdout } = await cli([
      'consume',
      'keyed',
      '-e',
      '-f',
      '%v\\n',
      '-p',
      '0,1',
      '-p',
      '2',
      '-p',
      '3',
    ]);
    expect(stdout.trimEnd().split('\n')).to.have.length(7);
  });

  it('starts at the position given by --from', async () => {
    await numbers('positions', 10);
    const values = async (from: string, ...more: readonly string[]): Promise<string> =>
      (await lines(['consume', 'positions', `--from=${from}`, '-e', '-f', '%v\\n', ...more])).join('');
    const expected = {
      end: '',
      '7': '789',
      '+2': '23456789',
      '-3': '789',
      '@-1h': '0123456789',
      '@2999-01-01T00:00:00Z': '',
    };
    const found = await Promise.all(Object.keys(expected).map((from) => values(from)));
    expect(Object.fromEntries(Object.keys(expected).map((from, at) => [from, found[at]]))).to.deep.equal(
      expected,
    );
    expect(await values('+2', '-n', '3')).to.equal('234');
  });

  it('starts at the first record after a given timestamp', async () => {
    await topic('times');
    await cli(['produce', 'times', '-f', '%T %v\\n'], '1767225600000 early\n1767225660000 late\n');
    const from = (position: string) => lines(['consume', 'times', '--from', position, '-e', '-f', '%v\\n']);
    const [between, before] = await Promise.all([from('@2026-01-01T00:00:30Z'), from('@1767225600000')]);
    expect(between).to.deep.equal(['late']);
    expect(before).to.deep.equal(['early', 'late']);
  });

  it('waits for an offset that does not exist yet, and stops after -n records @extended', async () => {
    await numbers('future', 2);
    const waiting = startCommand([
      'consume',
      'future',
      '--from',
      '3',
      '-n',
      '1',
      '-f',
      '%o %v\\n',
      '--brokers',
      server.address,
    ]);
    // Also a new process, so that the consumer has time to begin waiting.
    await runCommand(['produce', 'future', '--brokers', server.address], { input: 'two\nthree\nfour\n' });
    expect(await waiting.result).to.include({ code: 0, stdout: '3 three\n' });
  });

  it('returns a receipt per record', async () => {
    await topic('receipts');
    const asLines = await cli(['produce', 'receipts', '-o', 'jsonl'], 'a\nb\n');
    expect(
      asLines.stdout
        .trimEnd()
        .split('\n')
        .map((line) => (JSON.parse(line) as { offset: number }).offset),
    ).to.deep.equal([0, 1]);
    const asArray = await cli(['produce', 'receipts', '-o', 'json'], 'c\n');
    const [receipt] = JSON.parse(asArray.stdout) as object[];
    expect(receipt).to.include({
      topic: 'receipts',
      partition: 0,
      offset: 2,
      onDisk: true,
      duplicate: false,
    });
    expect(JSON.parse((await cli(['produce', 'receipts', '-o', 'json'], '')).stdout)).to.deep.equal([]);
  });

  it('delivers all records on Ctrl-C, and exits with 0 @extended', async () => {
    await topic('interrupted');
    const producing = startCommand(
      [
        'produce',
        'interrupted',
        '-X',
        'linger.ms=10000',
        '-X',
        'delivery.timeout.ms=60000',
        '--progress',
        '--brokers',
        server.address,
      ],
      {
        interactive: true,
      },
    );
    // The progress output shows that the record was read. From then on it must not be lost.
    producing.process.stdin!.write('kept\n');
    let reported = '';
    const taken = new Promise<void>((resolve) => {
      producing.process.stderr!.on('data', (chunk: Buffer) => {
        reported += chunk.toString();
        if (reported.includes('produced')) resolve();
      });
    });
    const feeding = setInterval(() => producing.process.stdin!.write('more\n'), 200);
    await taken;
    clearInterval(feeding);
    producing.process.kill('SIGINT');
    const { code, stderr } = await producing.result;
    expect(code, stderr).to.equal(0);
    const [, count] = /Produced (\d+) records?/.exec(stderr)!;
    const values = await lines(['consume', 'interrupted', '-e', '-f', '%v\\n']);
    expect(values).to.have.length(Number(count));
    expect(values[0]).to.equal('kept');
  });

  describe('while a broker is frozen @extended', () => {
    afterEach(() => server.resume());

    /**
     * Writes records until the command shows progress, which it does at most once a second after reading
     * input.
     */
    const feed = async ({ process: { stdin, stderr } }: RunningCommand): Promise<void> => {
      const feeding = setInterval(() => stdin!.write('more\n'), 200);
      await once(stderr!, 'data');
      clearInterval(feeding);
    };

    /** Starts the command, and freezes the broker while it produces. */
    const stuck = async (name: string, ...args: readonly string[]): Promise<RunningCommand> => {
      await topic(name);
      const all = ['produce', name, '--progress', ...args, '--brokers', server.address];
      const producing = startCommand(all, { interactive: true });
      producing.process.stdin!.on('error', () => undefined);
      await feed(producing);
      server.freeze();
      producing.process.stdin!.write('last\n');
      return producing;
    };

    it('stops a producer after --timeout', async () => {
      const { code, stderr } = await (await stuck('limited', '--timeout', '3s')).result;
      expect(code, stderr).to.equal(1);
      expect(stderr).to.match(/Produced \d+ records?, .* failed/);
      expect(stderr).to.match(/^error: (REQUEST_TIMED_OUT|NETWORK_EXCEPTION)/m);
    });

    for (const signal of ['SIGINT', 'SIGTERM'] as const) {
      it(`stops a producer with an error soon after ${signal}`, async () => {
        const producing = await stuck(`stopped-${signal}`);
        await feed(producing);
        producing.process.kill(signal);
        const { code, stderr } = await producing.result;
        expect(code, stderr).to.equal(1);
        expect(stderr).to.match(/Produced \d+ records?, .* failed/);
      });
    }
  });

  it('counts --delay from each record @extended', async () => {
    await topic('later');
    const producing = startCommand(['produce', 'later', '--delay', '500ms', '--brokers', server.address], {
      interactive: true,
    });
    const deliveredMs = async (count: number): Promise<number> => {
      const delivered = await lines(['consume', 'later', '-n', String(count)]);
      return (JSON.parse(delivered.at(-1)!) as { readonly timestamp: number }).timestamp;
    };
    producing.process.stdin!.write('first\n');
    const firstMs = await deliveredMs(1);
    producing.process.stdin!.end('second\n');
    expect((await deliveredMs(2)) - firstMs).to.be.at.least(500);
    expect(await producing.result).to.include({ code: 0 });
  });

  it('stops a consumer without an error on Ctrl-C and when the pipe is closed @extended', async () => {
    await numbers('quiet', 5);
    const following = startCommand(['consume', 'quiet', '-f', '%v\\n', '--brokers', server.address]);
    await once(following.process.stdout!, 'data');
    following.process.kill('SIGINT');
    expect(await following.result).to.include({ code: 0, stderr: '' });
    const cut = startCommand(['consume', 'quiet', '-f', '%v\\n', '--brokers', server.address]);
    await once(cut.process.stdout!, 'data');
    cut.process.stdout!.destroy();
    await cli(['produce', 'quiet'], 'wake up\n');
    expect(await cut.result).to.include({ code: 0, stderr: '' });
  });

  it('reports invalid input, keeps the records before it, and exits with 1', async () => {
    await topic('strict');
    const { code, stderr } = await cli(['produce', 'strict', '-f', '%k\\t%v\\n'], 'a\t1\nb\t2\nno tab\n');
    expect(code).to.equal(1);
    expect(stderr)
      .to.match(/Produced 2 records/)
      .and.match(/error: record 3 of the input does not match/)
      .and.match(/next: +see/);
    expect(await lines(['consume', 'strict', '-e', '-f', '%k=%v\\n'])).to.deep.equal(['a=1', 'b=2']);
  });

  it('rejects a record that is too large, with a hint', async () => {
    await topic('small');
    const { code, stderr } = await cli(['produce', 'small'], `${'x'.repeat(3_000_000)}\n`);
    expect(code).to.equal(1);
    expect(stderr).to.include('MESSAGE_TOO_LARGE').and.include('next:');
  });

  it('exits with 2 on invalid usage and with 4 if something does not exist', async () => {
    await topic('exists');
    const cases: readonly (readonly [readonly string[], number, RegExp])[] = [
      [['produce', 'nowhere'], 4, /UNKNOWN_TOPIC_OR_PARTITION.*\nnext: .*topic create/],
      [['consume', 'exists', '-p', '7'], 4, /has no partition 7/],
      [['consume', 'exists', '--from', 'middle'], 2, /"middle" is not a position/],
      [['produce', 'exists', '-f', '%k %v\\n', '-k', 'x'], 2, /--key and %k/],
      [['produce', 'exists', '-X', 'linger.ms=soon'], 1, /INVALID_CONFIG.*linger\.ms/],
      [['produce', 'exists', '--file', '/nowhere/at/all'], 4, /ENOENT/],
    ];
    const results = await Promise.all(cases.map(([args]) => cli(args, '')));
    for (const [at, [args, code, words]] of cases.entries()) {
      expect(results[at], args.join(' ')).to.include({ code });
      expect(results[at]!.stderr, args.join(' ')).to.match(words);
    }
  });
});
