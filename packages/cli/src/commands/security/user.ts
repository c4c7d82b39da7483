// Implements `tidemark user ...`: manages users and their passwords.
import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import type { Admin, UserCredential } from '@tidemark/client/admin';
import type { ScramMechanism } from '@tidemark/core';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, usageFailure } from '../../exit.ts';
import { openInput } from '../../input-stream.ts';
import { renderList } from '../../output/report.ts';

interface CreateOptions {
  readonly passwordFile?: string;
  readonly password?: string | true;
  readonly mechanism: ScramMechanism;
  readonly iterations: number;
}

/** Maximum length of a password. Limits how much is read from standard input. */
const MAX_PASSWORD = 4096;

/**
 * Reads the password from the first line of a file or of standard input. There is no option for the password
 * itself, because other users could see it in the process list.
 */
export async function readPassword(
  context: CommandContext,
  { passwordFile: file = '-', password: given }: Pick<CreateOptions, 'passwordFile' | 'password'>,
): Promise<string> {
  if (given !== undefined) {
    throw usageFailure(
      'there is no option --password, because other users could see the password in the process list',
      'use --password-file FILE, or give the password on standard input',
    );
  }
  if (file === '-' && context.io.stdin.isTTY === true) return promptPassword(context);
  let text = '';
  for await (const chunk of openInput(context.io, file).setEncoding('utf8') as AsyncIterable<string>) {
    text += chunk;
    if (text.includes('\n') || text.length > MAX_PASSWORD) break;
  }
  const [password = ''] = text.split(/\r?\n/, 1);
  if (password === '' || password.length > MAX_PASSWORD) {
    throw usageFailure('there is no password', 'give --password-file, or the password on standard input');
  }
  return password;
}

/** Prompts for the password without showing it. */
async function promptPassword({ io }: CommandContext): Promise<string> {
  io.stderr.write('password: ');
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  // In terminal mode, readline handles the keys itself, and the terminal does not echo them.
  const lines = createInterface({ input: io.stdin, output: nowhere, terminal: true });
  try {
    const password = await new Promise<string>((resolve) => {
      lines.once('line', resolve);
      lines.once('SIGINT', () => resolve(''));
      lines.once('close', () => resolve(''));
    });
    if (password === '' || password.length > MAX_PASSWORD) throw usageFailure('there is no password');
    return password;
  } finally {
    lines.close();
    io.stderr.write('\n');
  }
}

export async function createUser(
  context: CommandContext,
  [user]: readonly string[],
  { mechanism, iterations, ...given }: CreateOptions,
): Promise<undefined> {
  const password = await readPassword(context, given);
  await withAdmin(context.cluster, (admin) =>
    admin.security.upsertCredential({ user: user!, password, mechanism, iterations }),
  );
  await writeWithBackpressure(
    context.io.stdout,
    `user ${user!} has a password (${mechanism}, ${iterations} iterations)\n`,
  );
}

interface RotateOptions {
  readonly passwordFile?: string;
  readonly password?: string | true;
  readonly mechanism?: ScramMechanism;
  /** How long the old password stays valid, in ms. */
  readonly keepOld: number;
}

export async function rotateUser(
  context: CommandContext,
  [user]: readonly string[],
  { mechanism, keepOld: overlapMs, ...given }: RotateOptions,
): Promise<undefined> {
  const password = await readPassword(context, given);
  const [changed] = await withAdmin(context.cluster, async (admin) => {
    await credentialsOf(admin, user!, mechanism);
    await admin.security.rotatePassword({ user: user!, password, overlapMs, mechanism });
    return credentialsOf(admin, user!, mechanism);
  });
  const until = changed?.previousExpiresAtMs;
  const old = until === undefined ? 'no longer works' : `works until ${new Date(until).toISOString()}`;
  await writeWithBackpressure(context.io.stdout, `user ${user!} has a new password; the old one ${old}\n`);
}

/** Discards the previous password before the overlap period ends. */
export async function discardOldPassword(
  context: CommandContext,
  [user]: readonly string[],
  { mechanism }: { readonly mechanism?: ScramMechanism },
): Promise<undefined> {
  await forEachCredential(context, user!, mechanism, (security, each) =>
    security.discardPreviousPassword(user!, each),
  );
  await writeWithBackpressure(context.io.stdout, `only the current password of user ${user!} works\n`);
}

/** Returns the user's credentials for one mechanism or all. Throws if there are none. */
async function credentialsOf(
  admin: Admin,
  user: string,
  mechanism: ScramMechanism | undefined,
): Promise<readonly UserCredential[]> {
  const all = await admin.security.describeCredentials([user]);
  const found = all.filter((each) => mechanism === undefined || each.mechanism === mechanism);
  if (found.length > 0) return found;
  const what =
    all.length === 0 ? `there is no user ${user}` : `user ${user} has no password for ${mechanism}`;
  throw new CommandFailure(what, {
    exitCode: exitCodes.notFound,
    hint: 'list the users with `tidemark user list`',
  });
}

/** Calls `change` for one mechanism of the user or all. Throws if the user has no such credential. */
function forEachCredential(
  { cluster }: CommandContext,
  user: string,
  mechanism: ScramMechanism | undefined,
  change: (security: Admin['security'], mechanism: ScramMechanism) => Promise<void>,
): Promise<void> {
  return withAdmin(cluster, async (admin) => {
    for (const each of await credentialsOf(admin, user, mechanism)) {
      await change(admin.security, each.mechanism);
    }
  });
}

export async function deleteUser(
  context: CommandContext,
  [user]: readonly string[],
  { mechanism }: { readonly mechanism?: ScramMechanism },
): Promise<undefined> {
  await forEachCredential(context, user!, mechanism, (security, each) =>
    security.deleteCredential(user!, each),
  );
  await writeWithBackpressure(context.io.stdout, `user ${user!} no longer has a password\n`);
}

export async function listUsers(context: CommandContext): Promise<undefined> {
  const users = await withAdmin(context.cluster, (admin) => admin.security.describeCredentials());
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', users, [
      { header: 'user', cell: ({ user }) => user },
      { header: 'mechanism', cell: (each) => each.mechanism },
      { header: 'iterations', cell: ({ iterations }) => iterations, align: 'right' },
      {
        header: 'old-password-until',
        cell: ({ previousExpiresAtMs: untilMs }) =>
          untilMs === undefined ? '-' : new Date(untilMs).toISOString(),
      },
    ]),
  );
}
