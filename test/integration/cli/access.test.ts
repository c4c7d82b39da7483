// `tidemark acl` with and without an authorizer.
import { expect } from 'chai';
import { startServer, type CommandResult, type ServerProcess } from '../start-server.ts';

describe('tidemark acl @extended', () => {
  let server: ServerProcess | undefined;

  afterEach(async () => {
    await server?.dispose();
    server = undefined;
  });

  const add = (...args: readonly string[]): Promise<CommandResult> => server!.cli(['acl', 'add', ...args]);
  const test = async (principal: string, topic: string, ...operations: readonly string[]) => {
    const wanted = operations.flatMap((operation) => ['--operation', operation]);
    const args = ['acl', 'test', '--principal', principal, '--topic', topic, ...wanted];
    const { code, stdout, stderr } = await server!.cli(args);
    expect(stderr).to.equal('');
    const [, ...rows] = stdout.trimEnd().split('\n');
    return { code, rows: rows.map((row) => row.split(/ {2,}/)) };
  };

  it('test shows the deciding ACL if an authorizer is configured', async () => {
    server = await startServer({
      settings: { 'authorizer.class.name': 'StandardAuthorizer', 'super.users': 'User:ANONYMOUS' },
    });
    expect(await test('User:ann', 'orders', 'read')).to.deep.equal({
      code: 3,
      rows: [
        ['read', 'DENIED', 'no ACL exists for the resource (allow.everyone.if.no.acl.found decides)', '-'],
      ],
    });
    const allowed = await add('--allow', 'User:ann', '--topic', 'ord', '--prefixed', '--operation', 'read');
    expect(allowed).to.include({ code: 0, stderr: '' });
    const denied = await add('--deny', 'User:ann', '--topic', 'orders', '--operation', 'delete');
    expect(denied).to.include({ code: 0, stderr: '' });
    expect(await test('User:ann', 'orders', 'read', 'delete', 'write')).to.deep.equal({
      code: 3,
      rows: [
        ['read', 'allowed', 'this ACL allows it', 'allow User:ann read on topic ord… from *'],
        ['delete', 'DENIED', 'this ACL denies it', 'deny User:ann delete on topic orders from *'],
        ['write', 'DENIED', 'ACLs exist for the resource, and none allows it', '-'],
      ],
    });
    expect(await test('User:ANONYMOUS', 'orders', 'delete')).to.deep.equal({
      code: 0,
      rows: [['delete', 'allowed', 'the principal is in super.users', '-']],
    });
  });

  it('warns that ACLs have no effect if no authorizer is configured', async () => {
    server = await startServer();
    const { code, stderr } = await add('--deny', 'User:ann', '--topic', 'orders', '--operation', 'read');
    expect(code).to.equal(0);
    expect(stderr).to.match(/^WARNING: these ACLs have no effect, because no authorizer is configured/);
    expect(await test('User:ann', 'orders', 'read')).to.deep.equal({
      code: 0,
      rows: [
        [
          'read',
          'allowed',
          'everything is allowed, because no authorizer is configured; the ACLs would deny it: this ACL denies it',
          'deny User:ann read on topic orders from *',
        ],
      ],
    });
  });
});
