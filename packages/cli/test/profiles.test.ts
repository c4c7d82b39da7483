// Profiles: their files, which one a command uses, and the commands that manage them.
import { chmodSync, mkdtempSync, readFileSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { Interruption, runCommandLine } from '@tidemark/cli';
import { clusterSettings } from '../src/cluster-settings.ts';
import {
  formatProfile,
  LOCAL_PROFILE,
  readProfile,
  setProfileBrokers,
} from '../src/profiles/profile-file.ts';
import { findProfile } from '../src/profiles/profile-lookup.ts';

describe('profiles', () => {
  let home: string;
  let local: string;

  const streams = (input = '', variables = {}) => ({
    stdin: new PassThrough().end(input),
    stdout: new PassThrough(),
    stderr: new PassThrough(),
    environment: { HOME: home, ...variables },
  });
  async function run(line: string, code = 0, input = ''): Promise<string> {
    const io = streams(input);
    const actual = await runCommandLine(line.split(' '), io, new Interruption());
    const output = (await text(io.stdout.end())) + (await text(io.stderr.end()));
    expect(actual, output).to.equal(code);
    return output;
  }
  const writeLocal = (config = {}) =>
    writeFileSync(local, formatProfile({ brokers: ['local:1'], config }), { mode: 0o600 });

  beforeEach(async () => {
    home = realpathSync(mkdtempSync(join(tmpdir(), 'tidemark-profiles-')));
    local = join(home, LOCAL_PROFILE);
    await run('profile create one --brokers 127.0.0.1:1 --user ann', 0, 'secret\n');
    await run('profile create two --brokers 127.0.0.1:2');
    await run('profile use one');
  });
  afterEach(() => rmSync(home, { recursive: true }));

  it('keep any password, and paths that are relative to the file, when their brokers change', () => {
    const password = ' a\\n=#é\r\nb \\';
    writeLocal({ 'sasl.password': password, 'ssl.truststore.location': 'ca.pem' });
    setProfileBrokers(local, ['a:1', '[::1]:2']);
    expect(readProfile(local)).to.deep.equal({
      brokers: ['a:1', '[::1]:2'],
      config: { 'sasl.password': password, 'ssl.truststore.location': join(home, 'ca.pem') },
    });
    expect(readFileSync(local, 'utf8')).to.contain('location=ca.pem');
    expect(statSync(local).mode & 0o777).to.equal(0o600);
  });

  it('are found by option, variable, working directory and selection, in this order', () => {
    const found = (variable?: string, name?: string) =>
      findProfile({ HOME: home, TIDEMARK_PROFILE: variable }, { name, directory: home })?.name;
    expect(found()).to.equal('one');
    writeLocal();
    expect([found(), found('two'), found('two', 'one')]).to.deep.equal([LOCAL_PROFILE, 'two', 'one']);
    expect(() => found('three')).to.throw('there is no profile three');
    expect(() => found('two', '')).to.throw('--profile is empty');
    chmodSync(local, 0o644);
    expect(found).to.throw('not used automatically');
    expect(found(local)).to.equal(local);
  });

  it('give their login to another cluster only if they are named', async () => {
    const user = async (options: object) =>
      (await clusterSettings(streams(), options)).clientConfig['sasl.username'];
    expect(await user({ brokers: '127.0.0.1:1' })).to.equal('ann');
    expect(await user({ brokers: '127.0.0.1:3' })).to.equal(undefined);
    expect(await user({ brokers: '127.0.0.1:3,127.0.0.1:1' }).catch(String)).to.contain('lacks 127.0.0.1:3');
    expect(await user({ brokers: '127.0.0.1:3', profile: 'one' })).to.equal('ann');
  });

  it('are not mixed with the variables or the properties file of another login', async () => {
    const variables = { TIDEMARK_BROKERS: 'other', TIDEMARK_TOKEN: 'token' };
    expect(await clusterSettings(streams('', variables), { profile: 'two' })).to.deep.include({
      brokers: ['127.0.0.1:2'],
      clientConfig: {},
    });
    const { clientConfig } = await clusterSettings(streams('sasl.username=bob'), { commandConfig: '-' });
    expect(clientConfig).to.deep.equal({ 'sasl.username': 'bob' });
  });

  it('are private, shown without secrets, and never overwritten', async () => {
    expect(statSync(join(home, '.config/tidemark/profiles/one.profile')).mode & 0o777).to.equal(0o600);
    for (const format of ['table', 'json'])
      expect(await run(`profile show -o ${format}`))
        .to.contain('ann')
        .and.not.to.contain('secret');
    expect(await run('profile create one', 1)).to.contain('not overwritten');
    await run('profile create ../three', 2);
    expect(await run('profile create three --token t --user bob', 2)).to.contain('already have');
    await run('profile create three -X sasl.pasword=a', 2);
    expect(await run('__complete -- topic list --profile t')).to.equal('two\n');
  });

  it('are named in a confirmation, and no longer selected after their deletion', async () => {
    expect(await run('topic delete orders', 2)).to.contain('profile one: 127.0.0.1:1');
    expect(await run('profile list')).to.match(/one +yes/);
    await run('profile delete one -y');
    expect(await run('profile show', 4)).to.contain('no profile is in use');
  });

  it('can be deselected when their file is gone', async () => {
    rmSync(join(home, '.config/tidemark/profiles/one.profile'));
    await run('topic list', 4);
    await run('profile clear');
    expect((await clusterSettings(streams(), {})).brokers).to.deep.equal(['127.0.0.1:9290']);
  });
});
