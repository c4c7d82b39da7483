// Implements `tidemark namespace ...` and `tidemark user unlock`.
import type { Admin, NamespaceSettings } from '@tidemark/client/admin';
import { generatePasswords, namespaceContents, type GeneratedPassword } from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { type CommandContext, parseKeyValue, writeWithBackpressure } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { renderDocument, renderList } from '../../output/report.ts';
import { confirm } from '../confirmation.ts';
import { namespaceColumns, type NamespaceReport, renderNamespace } from './namespace-view.ts';

type Limit = number | 'none';

interface SettingOptions {
  readonly passwords: boolean;
  readonly topicDefault?: readonly string[];
  readonly groupDefault?: readonly string[];
  readonly maxPartitions?: Limit;
  readonly maxStorage?: Limit;
  readonly maxGroups?: Limit;
  readonly maxTransactionalIds?: Limit;
  readonly producerByteRate?: Limit;
  readonly consumerByteRate?: Limit;
  readonly maxConnections?: Limit;
}

function settingsOf(options: SettingOptions) {
  const limit = (value: Limit | undefined) => (value === 'none' ? null : value);
  const defaults = (texts: readonly string[] = []) =>
    Object.fromEntries(texts.map(parseKeyValue).map(([name, value]) => [name, value || null]));
  return {
    limits: {
      maxPartitions: limit(options.maxPartitions),
      maxStorageBytes: limit(options.maxStorage),
      maxGroups: limit(options.maxGroups),
      maxTransactionalIds: limit(options.maxTransactionalIds),
      producerByteRate: limit(options.producerByteRate),
      consumerByteRate: limit(options.consumerByteRate),
      maxConnections: limit(options.maxConnections),
    },
    topicDefaults: defaults(options.topicDefault),
    groupDefaults: defaults(options.groupDefault),
  } satisfies NamespaceSettings;
}

export async function createNamespace(
  context: CommandContext,
  [name]: readonly string[],
  options: SettingOptions & {
    readonly user?: readonly string[];
    readonly adopt?: boolean;
    readonly allowAnonymous?: boolean;
  },
): Promise<undefined> {
  const { user: users = [], adopt, allowAnonymous } = options;
  await withAdmin(context.cluster, async (admin) => {
    await admin.namespaces.create(name!, { ...settingsOf(options), users, adopt, allowAnonymous });
    await completeChange(context, admin, name!, 'created', options.passwords ? users : []);
  });
}

export async function alterNamespace(
  context: CommandContext,
  [name]: readonly string[],
  options: SettingOptions & { readonly addUser?: readonly string[]; readonly removeUser?: readonly string[] },
): Promise<undefined> {
  const { addUser: addUsers = [], removeUser: removeUsers = [] } = options;
  const changes = { ...settingsOf(options), addUsers, removeUsers };
  if (Object.values(changes).every((part) => Object.values(part).every((value) => value === undefined))) {
    throw usageFailure('there is nothing to change', 'add --help for the options');
  }
  await withAdmin(context.cluster, async (admin) => {
    await admin.namespaces.alter(name!, changes);
    await completeChange(context, admin, name!, 'changed', options.passwords ? addUsers : []);
  });
}

/** Gives a password to each of the users that has none, and prints the result. */
async function completeChange(
  { io, output = 'table' }: CommandContext,
  admin: Admin,
  namespace: string,
  verb: string,
  users: readonly string[],
): Promise<void> {
  const passwords: GeneratedPassword[] = [];
  try {
    await generatePasswords(admin, users, (each) => passwords.push(each));
  } finally {
    // Prints the generated passwords even after an error, because they are already in effect and cannot be
    // retrieved later.
    const lines = passwords.map(({ user, password }) => `password of ${user} (SCRAM-SHA-256): ${password}\n`);
    await writeWithBackpressure(
      io.stdout,
      renderDocument(output, { namespace, passwords }, () => [
        `${verb} namespace ${namespace}\n${lines.join('')}`,
      ]),
    );
  }
}

export async function listNamespaces({ cluster, io, output = 'table' }: CommandContext): Promise<undefined> {
  const [all, locked] = await withAdmin(cluster, ({ namespaces }) =>
    Promise.all([namespaces.list(), namespaces.lockedUsers()]),
  );
  await writeWithBackpressure(io.stdout, renderList(output, all, namespaceColumns));
  if (locked.length > 0) io.stderr.write(`locked former users: ${locked.join(', ')}\n`);
}

function reportOf({ cluster }: CommandContext, namespace: string): Promise<NamespaceReport> {
  return withAdmin({ ...cluster, namespace }, async (admin) => {
    const description = await admin.namespaces.describe(namespace);
    return { ...description, ...(await namespaceContents(admin, namespace)) };
  });
}

export async function describeNamespace(
  context: CommandContext,
  [name]: readonly string[],
): Promise<undefined> {
  const report = await reportOf(context, name!);
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', report, (wide) => [renderNamespace(report, wide)]),
  );
}

export async function deleteNamespace(
  context: CommandContext,
  [name]: readonly string[],
): Promise<undefined> {
  const report = await reportOf(context, name!);
  context.io.stderr.write(renderNamespace(report, false));
  await confirm(
    context,
    `Delete namespace ${name!} with all its records, schedules and dead letters, and lock its users?`,
  );
  await withAdmin(context.cluster, (admin) => admin.namespaces.delete(name!));
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', report, () => [`deleted namespace ${name!}\n`]),
  );
}

export async function unlockUser(
  { cluster, io }: CommandContext,
  [user]: readonly string[],
): Promise<undefined> {
  await withAdmin(cluster, (admin) => admin.namespaces.unlockUser(user!));
  await writeWithBackpressure(io.stdout, `user ${user!} is no longer locked\n`);
}
