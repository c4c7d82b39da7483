// Implements `tidemark profile ...`. None of these commands connects to a cluster.
import { existsSync } from 'node:fs';
import { adminConfigs, REDACTED } from '@tidemark/config';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, usageFailure } from '../../exit.ts';
import { renderDocument, renderFields, renderList } from '../../output/report.ts';
import { LOCAL_PROFILE, readProfile, withAbsolutePaths, type Profile } from '../../profiles/profile-file.ts';
import { findProfile } from '../../profiles/profile-lookup.ts';
import { ProfileStore } from '../../profiles/profile-store.ts';
import { confirm } from '../confirmation.ts';
import { readPassword } from '../security/user.ts';

const OVERRIDING_VARIABLES = [
  'TIDEMARK_BROKERS',
  'TIDEMARK_COMMAND_CONFIG',
  'TIDEMARK_TOKEN',
  'TIDEMARK_TOKEN_FILE',
];
const OTHER_LOGIN = /^(ssl\.keystore|sasl\.(jaas|oauthbearer))\./;

async function print(
  { io, output = 'table' }: CommandContext,
  document: object,
  text: string,
): Promise<undefined> {
  await writeWithBackpressure(
    io.stdout,
    renderDocument(output, document, () => [text]),
  );
}

export async function createProfile(
  context: CommandContext,
  [name]: readonly string[],
  options: { readonly user?: string; readonly passwordFile?: string },
): Promise<undefined> {
  const { cluster, io } = context;
  if (options.user === undefined && options.passwordFile !== undefined)
    throw usageFailure('--password-file needs --user');
  // Rejects a second login method, because the new profile would otherwise inherit the certificate or token
  // of the profile in use.
  if (options.user !== undefined && Object.keys(cluster.clientConfig).some((key) => OTHER_LOGIN.test(key))) {
    throw usageFailure(
      '--user is given, but the settings already have a certificate, token or JAAS login',
      'give --brokers and --tls-ca instead of using a profile',
    );
  }
  if (cluster.patient) throw usageFailure('a profile does not store --timeout', 'give it with each command');
  const given = withAbsolutePaths(cluster.clientConfig, '.');
  const config =
    options.user === undefined ? given : withLogin(given, options.user, await readPassword(context, options));
  // The constructor of a client checks the settings.
  await withAdmin({ ...cluster, clientConfig: config }, () => Promise.resolve());
  const store = new ProfileStore(io.environment);
  store.create(name!, { brokers: cluster.brokers, config });
  const path = store.path(name!);
  return print(
    context,
    { name, path },
    `created ${path}\nselect it with \`tidemark profile use ${name!}\`\n`,
  );
}

function withLogin(config: Profile['config'], user: string, password: string): Profile['config'] {
  return {
    ...config,
    'security.protocol': config['security.protocol'] === 'SASL_PLAINTEXT' ? 'SASL_PLAINTEXT' : 'SASL_SSL',
    'sasl.username': user,
    'sasl.password': password,
  };
}

export function useProfile(context: CommandContext, [name]: readonly string[]): Promise<undefined> {
  new ProfileStore(context.io.environment).select(name!);
  warnOfOverride(context);
  return print(context, { selected: name }, `selected the profile ${name!}\n`);
}

export function clearProfile(context: CommandContext): Promise<undefined> {
  new ProfileStore(context.io.environment).deselect();
  warnOfOverride(context);
  return print(context, { selected: null }, 'no profile is selected\n');
}

function warnOfOverride({ io }: CommandContext): void {
  const variable = ['TIDEMARK_PROFILE', 'TIDEMARK_BROKERS'].find(
    (name) => (io.environment[name] ?? '') !== '',
  );
  const override = variable ?? (existsSync(LOCAL_PROFILE) ? `./${LOCAL_PROFILE}` : undefined);
  if (override !== undefined) io.stderr.write(`WARNING: ${override} takes precedence over the selection\n`);
}

export async function listProfiles(context: CommandContext): Promise<undefined> {
  const store = new ProfileStore(context.io.environment);
  const rows = store.names().map((name) => {
    const path = store.path(name);
    return { name, selected: name === store.current(), brokers: readProfile(path).brokers, path };
  });
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', rows, [
      { header: 'name', cell: ({ name }) => name },
      { header: 'selected', cell: ({ selected }) => (selected ? 'yes' : '-') },
      { header: 'brokers', cell: ({ brokers }) => brokers.join() },
      { header: 'file', cell: ({ path }) => path, wide: true },
    ]),
  );
  warnOfOverride(context);
}

export function showProfile(context: CommandContext, [name]: readonly string[]): Promise<undefined> {
  const profile = findProfile(context.io.environment, { name });
  if (profile === undefined) {
    throw new CommandFailure('no profile is in use', {
      exitCode: exitCodes.notFound,
      hint: 'see `tidemark profile --help`',
    });
  }
  for (const variable of OVERRIDING_VARIABLES.filter((each) => (context.io.environment[each] ?? '') !== '')) {
    context.io.stderr.write(`WARNING: ${variable} takes precedence, unless a command has --profile\n`);
  }
  // Values of unknown settings are redacted too, because the name could be a misspelling of a secret setting.
  const specs: Readonly<Record<string, { readonly sensitive: boolean }>> = adminConfigs.specs;
  const settings = Object.entries(profile.config).map(
    ([key, value]) => [key, specs[key]?.sensitive === false ? value : REDACTED] as const,
  );
  return print(
    context,
    { ...profile, config: Object.fromEntries(settings) },
    renderFields([['file', profile.path], ['brokers', profile.brokers.join()], ...settings]),
  );
}

export async function deleteProfile(context: CommandContext, [name]: readonly string[]): Promise<undefined> {
  const store = new ProfileStore(context.io.environment);
  await confirm(context, `Delete ${store.path(name!)} with its login?`);
  store.delete(name!);
  return print(context, { deleted: name }, `deleted the profile ${name!}\n`);
}
