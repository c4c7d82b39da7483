// Tests the command line: options that are rejected before connecting, the startup cost of help, and
// completion.
import { expect } from 'chai';
import { CommanderError } from 'commander';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Interruption, makeProgram, toCommandFailure } from '@tidemark/cli';
import { TidemarkError } from '@tidemark/core';

interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
  readonly error: unknown;
}

async function run(...args: readonly string[]): Promise<Outcome> {
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  const stdin = new PassThrough();
  stdin.end();
  let code = 0;
  let error: unknown;
  const program = makeProgram({
    io: { stdin, stdout, stderr, environment: {} },
    interruption: new Interruption(),
    setExitCode: (responded) => (code = responded),
  });
  try {
    await program.parseAsync(['node', 'tidemark', ...args]);
  } catch (thrown) {
    error = thrown;
    code =
      thrown instanceof CommanderError ? (thrown.exitCode === 0 ? 0 : 2) : toCommandFailure(thrown).exitCode;
  }
  return { code, stdout: await text(stdout.end()), stderr: await text(stderr.end()), error };
}

describe('command line', () => {
  it('lists all commands except the completion helper', async () => {
    const { code, stdout } = await run('--help');
    expect(code).to.equal(0);
    for (const command of [
      'server',
      'dev',
      'topic',
      'produce',
      'consume',
      'message',
      'cluster',
      'group',
      'queue',
      'dlq',
      'transaction',
      'top',
      'disk',
      'connection',
      'quorum',
      'backup',
      'restore',
      'objects',
      'debug',
      'log',
      'namespace',
      'bench',
      'completion',
    ]) {
      expect(stdout).to.match(new RegExp(`^  ${command}\\b`, 'm'));
    }
    expect(stdout).not.to.include('__complete');
  });

  it('rejects invalid usage with exit code 2 and a message', async () => {
    const cases: readonly (readonly [readonly string[], RegExp])[] = [
      [['topics'], /unknown command 'topics'.*Did you mean topic/s],
      [['consume', 'x', '--num', '0'], /--num must be a whole number of at least 1/],
      [['consume', 'x', '-o', 'xml'], /Allowed choices are jsonl, json, table/],
      [['produce', 'x', '--acks', '2'], /Allowed choices are all, 1, 0/],
      [['produce', 'x', '-z', 'rar'], /Allowed choices are none, gzip/],
      [['topic', 'add-partitions', 'x'], /required option '-n, --num <count>' not specified/],
      [['topic', 'list', '--timeout', 'soon'], /--timeout must be a duration/],
      [['topic', 'list', '--timeout', '7days'], /--timeout: unknown unit in "7days"; use e\.g\. 7d/],
      [['quorum', 'remove-voter'], /missing required argument 'voter'/],
      [['quorum', 'add-voter', '--node', 'four'], /--node must be a whole number/],
      [['queue', 'push', 'x', 'http://a'], /required option '--secret-file <file>' not specified/],
      [['group', 'describe'], /missing required argument 'group'/],
      [['group', 'list', '--state', 'Idle'], /Allowed choices are Empty, PreparingRebalance/],
      [['top', 'brokers'], /Allowed choices are topics, partitions, producers, consumers/],
      [['top', '--sort', 'cpu'], /Allowed choices are bytes, bytes-in/],
      [['bench', 'produce', '--size', 'big'], /--size must be a size in bytes/],
    ];
    for (const [args, words] of cases) {
      const { code, stderr } = await run(...args);
      expect(code, args.join(' ')).to.equal(2);
      expect(stderr, args.join(' ')).to.match(words);
    }
  });

  it('rejects contradictory options before connecting @extended', async () => {
    const cases: readonly (readonly [readonly string[], string])[] = [
      [['consume', 'x', '-f', '%v', '-o', 'json'], '--format and --output exclude each other'],
      [['consume', 'x', '-f', '%z'], 'no %z'],
      [['consume', 'x', '--from', 'middle'], '"middle" is not a position'],
      [['produce', 'x', '-f', '%k %v', '-k', 'k'], '--key and %k'],
      [['restore', '--as', 'x'], 'need exactly one topic'],
      [['restore', 'x', '--backup', '1', '--generation', '2'], 'use only one of them'],
      [['namespace', 'alter', 'x'], 'there is nothing to change'],
      [['topic', 'alter', 'x'], 'there is nothing to change'],
      [['topic', 'alter', 'x', '--set', 'a=1', '--unset', 'a'], 'both set and unset'],
      [['topic', 'create', 'x', '-c', 'retention'], 'not of the form name=value'],
      [['topic', 'delete', 'x'], 'confirmation needed, but stdin is not a terminal; add -y'],
      [['bench', 'e2e', '--size', '4'], '--size must be at least 8'],
      [['quorum', 'add-voter'], 'no voter is named'],
      [['quorum', 'add-voter', '4:x@h:1', '--node', '4'], 'exclude each other'],
      [['quorum', 'add-voter', '4@h:1'], 'is not NODE_ID:DIRECTORY_ID@HOST:PORT'],
      [['quorum', 'remove-voter', 'node-4'], '"node-4" is not a node id'],
      [['quorum', 'transfer', '4:x'], '"4:x" is not a node id'],
      [['consume'], "missing required argument 'topic'"],
      [['consume', 'x', '--from-beginning'], 'there is no option --from-beginning'],
      [['user', 'create', 'ann', '--password', 'secret'], 'there is no option --password'],
      [['topic', 'alter', 'x', '-c', 'a=1', '--unset', 'a'], 'both set and unset'],
      [['group', 'seek', 'g', '--to', 'end', '--dry-run', '-y'], 'exclude each other'],
      [['consume', 'x', 'y'], 'several topics without a group'],
      [['message', 'find', 'x'], '--key, --header, --selector or --id is required'],
      [['message', 'find', '--key', 'k'], "missing required argument 'topic'"],
      [['message', 'find', 'x', '-k', 'k', '-p', '1', '--all-partitions'], 'exclude each other'],
      [['message', 'trace', 'x:1'], 'is not a record; use TOPIC:PARTITION:OFFSET'],
      [['message', 'find', '--id', 'x:1'], 'is not a record; use TOPIC:PARTITION:OFFSET'],
      [['message', 'find', '--id', 'x:1:2', '--key', 'k'], '--id names a single record'],
      [['message', 'find', 'y', '--id', 'x:1:2'], 'record x:1:2 is not in topic y'],
      [['consume', 'x', '-g', 'g', '--from', '47'], 'the group continues at its committed offsets'],
      [['consume', 'x', '-g', 'g', '-p', '1'], '--partition and -g exclude each other'],
      [['consume', 'x', '-q', 'g', '-g', 'g'], '-g and -q exclude each other'],
      [['consume', 'x', '--ack', 'reject'], '--ack without a share group'],
      [['consume', 'x', '-q', 'g', '--from', 'end'], 'the group decides where it starts'],
      [['consume', 'x', '-q', 'g', '--from', 'start'], 'the group decides where it starts'],
      [['group', 'seek', 'g'], 'no position is given'],
      [['group', 'seek', 'g', '--to', 'start', '--to-group', 'h'], 'exclude each other'],
      [['group', 'seek', 'g', '--to', 'middle'], '"middle" is not a position'],
      [['group', 'seek', 'g', '--to', 'end', '--topic', 'a:b'], 'neither TOPIC nor'],
      [['group', 'seek', 'g', '--to', 'end', '--dry-run', '--execute'], 'exclude each other'],
      [['group', 'clone', 'g', 'g'], 'cannot be cloned to itself'],
      [['group', 'delete', 'g'], 'confirmation needed'],
      [['transaction', 'abort', 'copy'], 'confirmation needed'],
      [['txn', 'abort', 'copy'], 'confirmation needed'],
      [['produce', 'x', '--receipts', 'r.jsonl', '--acks', '0'], 'with acks=0 there are none'],
      [['produce', 'x', '--receipts', 'r.jsonl', '-X', 'acks=0'], 'with acks=0 there are none'],
      [['produce', 'x', '--receipts', 'r.jsonl', '--delay', '2h'], 'does not support scheduled records'],
      [['schedule', 'move', 'x:0:7', '--at', 'yesterday'], '"yesterday" is not a time'],
      [['verify', '--receipts', '/nowhere/r.jsonl'], 'the receipts cannot be read'],
      [['log', 'dump', 'notes.txt'], 'notes.txt is not a .log'],
      [['top', 'partitions', '--by', 'user'], '--by is for producers and consumers'],
      [
        ['acl', 'test', '--principal', 'ann', '--topic', 'x', '--operation', 'read'],
        '"ann" is not a principal',
      ],
      [['topic', 'list', '-X', 'linger.mss=1'], 'no client has a setting of this name'],
    ];
    for (const [args, words] of cases) {
      const { error } = await run(...args);
      expect(error, args.join(' ')).to.include({ name: 'CommandFailure', exitCode: 2 });
      expect((error as Error).message, args.join(' ')).to.include(words);
    }
  });

  it('suggests the intended client setting', async () => {
    const hints: readonly (readonly [string, string])[] = [
      ['lingerMs=1', 'did you mean -X linger.ms=...?'],
      ['fromBeginning=true', 'did you mean -X auto.offset.reset=...?'],
      ['bootstrap.servers=a:1', 'give the addresses with --brokers HOST:PORT'],
    ];
    for (const [setting, hint] of hints) {
      expect((await run('topic', 'list', '-X', setting)).error).to.have.property('hint', hint);
    }
  });

  it('explains both formats without a topic or a cluster', async () => {
    for (const command of ['produce', 'consume']) {
      const topic = command === 'produce' ? ['any'] : [];
      const { code, stdout } = await run(command, ...topic, '--format', 'help');
      expect(code).to.equal(0);
      expect(stdout).to.include('%k key').and.include('%v value');
    }
  });
});

describe('completion', () => {
  const words = async (...typed: readonly string[]): Promise<string[]> => {
    const { stdout } = await run('__complete', '--', ...typed);
    return stdout
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => line.split('\t')[0]!);
  };

  it('suggests commands, subcommands and options with the typed prefix @extended', async () => {
    expect(await words('co')).to.deep.equal(['consume', 'connection', 'completion']);
    expect(await words('topic', '')).to.include.members(['create', 'list', 'describe', 'alter', 'delete']);
    expect(await words('quorum', '')).to.deep.equal([
      'status',
      'add-voter',
      'remove-voter',
      'transfer',
      'recover',
      'rejoin',
    ]);
    expect(await words('group', '')).to.deep.equal([
      'list',
      'describe',
      'lag',
      'explain',
      'seek',
      'skip',
      'clone',
      'delete-offsets',
      'configs',
      'alter',
      'bind',
      'unbind',
      'bindings',
      'delete',
    ]);
    expect(await words('consume', 'orders', '--fr')).to.deep.equal(['--from']);
    expect(await words('--brokers', 'a:1', 'topic', '-o', 'json', 'cr')).to.deep.equal(['create']);
    expect(await words('--bro')).to.deep.equal(['--brokers']);
    expect(await words('')).not.to.include('__complete');
  });

  it('suggests the values of options and arguments', async () => {
    expect(await words('produce', 'orders', '--compression', 's')).to.deep.equal(['snappy']);
    expect(await words('topic', 'list', '-o', '')).to.deep.equal(['table', 'wide', 'json', 'jsonl', 'yaml']);
    expect(await words('completion', '')).to.deep.equal(['bash', 'zsh', 'fish']);
  });

  it('suggests nothing after the last argument', async () => {
    expect(await words('completion', 'bash', '')).to.deep.equal([]);
  });

  it('prints a script for each shell', async () => {
    for (const shell of ['bash', 'zsh', 'fish']) {
      expect((await run('completion', shell)).stdout).to.include('tidemark __complete --');
    }
  });
});

describe('command errors', () => {
  it('have an exit code and suggest the next command', () => {
    const failure = (error: unknown) => toCommandFailure(error);
    expect(failure(new TidemarkError('UNKNOWN_TOPIC_OR_PARTITION'))).to.include({ exitCode: 4 });
    expect(failure(new TidemarkError('UNKNOWN_TOPIC_OR_PARTITION')).hint).to.include('topic create');
    const absent = new TidemarkError('NETWORK_EXCEPTION');
    expect(failure(absent).hint).to.include('tidemark dev');
    const other = Object.assign(new TidemarkError('NETWORK_EXCEPTION'), {
      addresses: [{ state: 'mismatch' }],
    });
    expect(failure(other).hint).to.include('--brokers HOST:PORT');
    expect(failure(new TidemarkError('LEADER_NOT_AVAILABLE')).hint).to.include('partition explain');
    for (const name of [
      'THROTTLING_QUOTA_EXCEEDED',
      'BROKER_ID_NOT_REGISTERED',
      'KAFKA_STORAGE_ERROR',
    ] as const) {
      expect(failure(new TidemarkError(name)).hint, name).to.match(/`tidemark /);
    }
    expect(failure(new TidemarkError('INVALID_TOPIC_EXCEPTION'))).to.include({ exitCode: 2 });
    expect(failure(new TidemarkError('REQUEST_TIMED_OUT'))).to.include({ exitCode: 1 });
    expect(failure(Object.assign(new Error('no file'), { code: 'ENOENT' }))).to.include({ exitCode: 4 });
    expect(failure(new Error('odd'))).to.include({ exitCode: 1, message: 'odd' });
  });
});
