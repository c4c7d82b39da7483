// Implements `tidemark quota ...`: manages client quotas.
import type { QuotaDescription, QuotaTarget } from '@tidemark/client/admin';
import { withAdmin } from '../../cluster-access.ts';
import { parseKeyValue, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { parseBytes } from '../../output/quantity.ts';
import { renderList } from '../../output/report.ts';

interface SetOptions {
  readonly user?: string;
  readonly defaultUser?: boolean;
  readonly clientId?: string;
  readonly defaultClientId?: boolean;
  readonly ip?: string;
  readonly defaultIp?: boolean;
  readonly set?: readonly string[];
  readonly unset?: readonly string[];
}

function targetOf(options: SetOptions): QuotaTarget {
  const nameOf = (name: string | undefined, isDefault = false): string | undefined => {
    if (name === undefined || !isDefault) return isDefault ? '' : name;
    throw usageFailure('a name and the default are separate quotas', 'set them one at a time');
  };
  const target = {
    user: nameOf(options.user, options.defaultUser),
    clientId: nameOf(options.clientId, options.defaultClientId),
    ip: nameOf(options.ip, options.defaultIp),
  };
  if (Object.values(target).some((name) => name !== undefined)) return target;
  throw usageFailure(
    'no user, client or address is named',
    'give --user, --client-id, --ip, --default-user, --default-client-id or --default-ip',
  );
}

function valueOf(name: string, text: string): number {
  const value = name.endsWith('_byte_rate') ? parseBytes(text, name) : Number(text);
  if (text.trim() === '' || !Number.isFinite(value)) throw usageFailure(`${name}: "${text}" is not a number`);
  return value;
}

export async function setQuota(
  context: CommandContext,
  _: readonly string[],
  options: SetOptions,
): Promise<undefined> {
  const target = targetOf(options);
  const values = new Map<string, number | undefined>((options.unset ?? []).map((name) => [name, undefined]));
  for (const [name, text] of (options.set ?? []).map(parseKeyValue)) values.set(name, valueOf(name, text));
  if (values.size === 0) throw usageFailure('nothing is set', 'give --set NAME=VALUE or --unset NAME');
  await withAdmin(context.cluster, (admin) => admin.security.alterQuotas(target, Object.fromEntries(values)));
  await listQuotas(context);
  context.io.stderr.write('Each broker applies the limits separately.\n');
}

export async function listQuotas(context: CommandContext): Promise<undefined> {
  const quotas = await withAdmin(context.cluster, (admin) => admin.security.describeQuotas());
  const named = (name: string | undefined): string =>
    name === undefined ? '-' : name === '' ? '<default>' : name;
  const value = (name: string) => (quota: QuotaDescription) => quota.values[name] ?? '-';
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', quotas, [
      { header: 'user', cell: ({ user }) => named(user) },
      { header: 'client-id', cell: ({ clientId }) => named(clientId) },
      { header: 'ip', cell: ({ ip }) => named(ip) },
      { header: 'producer_byte_rate', cell: value('producer_byte_rate'), align: 'right' },
      { header: 'consumer_byte_rate', cell: value('consumer_byte_rate'), align: 'right' },
      { header: 'request_percentage', cell: value('request_percentage'), align: 'right' },
      { header: 'controller_mutation_rate', cell: value('controller_mutation_rate'), align: 'right' },
      { header: 'connection_creation_rate', cell: value('connection_creation_rate'), align: 'right' },
    ]),
  );
}
