// Implements `tidemark acl ...`: manages ACLs.
import type { AclEntry } from '@tidemark/client/admin';
import { formatAccessReason, formatAcl, checkAcl } from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { exitCodes, usageFailure } from '../../exit.ts';
import { renderList, type Column } from '../../output/report.ts';
import { confirm } from '../confirmation.ts';

interface BindingOptions {
  readonly topic?: string;
  readonly group?: string;
  readonly transactionalId?: string;
  readonly cluster?: boolean;
  readonly prefixed?: boolean;
  readonly allow?: readonly string[];
  readonly deny?: readonly string[];
  readonly operation?: readonly string[];
  readonly host?: string;
}

export const UNENFORCED_WARNING =
  'WARNING: these ACLs have no effect, because no authorizer is configured; set authorizer.class.name=StandardAuthorizer on every node\n';

export const aclColumns: readonly Column<AclEntry>[] = [
  { header: 'permission', cell: ({ permission }) => permission },
  { header: 'principal', cell: ({ principal }) => principal },
  { header: 'operation', cell: ({ operation }) => operation },
  { header: 'resource', cell: ({ resourceType }) => resourceType },
  {
    header: 'name',
    cell: ({ resourceName, patternType }) => (patternType === 'prefixed' ? `${resourceName}…` : resourceName),
  },
  { header: 'host', cell: ({ host }) => host },
  { header: 'pattern', cell: ({ patternType }) => patternType, wide: true },
];

type Resource = Partial<Pick<AclEntry, 'resourceType' | 'resourceName' | 'patternType'>>;

function resourceOf(options: BindingOptions): Resource {
  const patternType = options.prefixed === true ? 'prefixed' : 'literal';
  const named: Resource[] = [
    ...(options.topic === undefined
      ? []
      : [{ resourceType: 'topic', resourceName: options.topic, patternType }]),
    ...(options.group === undefined
      ? []
      : [{ resourceType: 'group', resourceName: options.group, patternType }]),
    ...(options.transactionalId === undefined
      ? []
      : [{ resourceType: 'transactional-id', resourceName: options.transactionalId, patternType }]),
    ...(options.cluster === true
      ? [{ resourceType: 'cluster', resourceName: 'kafka-cluster', patternType: 'literal' }]
      : []),
  ];
  if (named.length > 1) throw usageFailure('an ACL applies to one resource', 'add one ACL for each resource');
  return named[0] ?? {};
}

/** Yields all combinations of principals and operations. Fields without an option are undefined. */
function* bindings(options: BindingOptions): IterableIterator<Partial<AclEntry>> {
  const who: Partial<AclEntry>[] = [
    ...(options.allow ?? []).map((principal) => ({ principal, permission: 'allow' })),
    ...(options.deny ?? []).map((principal) => ({ principal, permission: 'deny' })),
  ];
  const what: Partial<AclEntry>[] = (options.operation ?? []).map((operation) => ({ operation }));
  const rest = { ...resourceOf(options), ...(options.host === undefined ? {} : { host: options.host }) };
  for (const each of who.length === 0 ? [{}] : who) {
    for (const operation of what.length === 0 ? [{}] : what) yield { ...rest, ...each, ...operation };
  }
}

export async function addAcls(
  context: CommandContext,
  _: readonly string[],
  options: BindingOptions,
): Promise<undefined> {
  const acls = [...bindings(options)].map((binding): AclEntry => {
    const { resourceType, resourceName, patternType, principal, permission, operation, host = '*' } = binding;
    if (resourceType === undefined || resourceName === undefined || patternType === undefined) {
      throw usageFailure('no resource is named', 'give --topic, --group, --transactional-id or --cluster');
    }
    if (principal === undefined || permission === undefined) {
      throw usageFailure('no principal is named', 'give --allow User:NAME or --deny User:NAME');
    }
    if (operation === undefined)
      throw usageFailure('no operation is named', 'give --operation, e.g. read or all');
    const acl = { resourceType, resourceName, patternType, principal, host, operation, permission };
    checkAcl(acl);
    return acl;
  });
  const { unenforced } = await withAdmin(context.cluster, (admin) => admin.security.createAcls(acls));
  await writeWithBackpressure(context.io.stdout, renderList(context.output ?? 'table', acls, aclColumns));
  if (unenforced) {
    context.io.stderr.write(UNENFORCED_WARNING);
  }
}

export async function listAcls(
  context: CommandContext,
  _: readonly string[],
  options: BindingOptions,
): Promise<undefined> {
  const found = await withAdmin(context.cluster, async (admin) => {
    const lists = await Promise.all(
      [...bindings(options)].map((filter) => admin.security.describeAcls(filter)),
    );
    return lists.flat();
  });
  await writeWithBackpressure(context.io.stdout, renderList(context.output ?? 'table', found, aclColumns));
}

export async function removeAcls(
  context: CommandContext,
  _: readonly string[],
  options: BindingOptions,
): Promise<undefined> {
  const filters = [...bindings(options)];
  const removed = await withAdmin(context.cluster, async (admin) => {
    const found = (await Promise.all(filters.map((filter) => admin.security.describeAcls(filter)))).flat();
    if (found.length > 0) await confirm(context, `Remove ${found.length} ACLs?`);
    const lists: AclEntry[] = [];
    for (const filter of filters) lists.push(...(await admin.security.deleteAcls(filter)));
    return lists;
  });
  await writeWithBackpressure(context.io.stdout, renderList(context.output ?? 'table', removed, aclColumns));
}

interface TestOptions extends BindingOptions {
  readonly principal: string;
  readonly operation: readonly string[];
}

/** Returns exit code 3 if any of the operations is denied. */
export async function testAccess(
  context: CommandContext,
  _: readonly string[],
  { principal, operation: operations, ...options }: TestOptions,
): Promise<number | undefined> {
  const { resourceType, resourceName } = resourceOf(options);
  if (resourceType === undefined || resourceName === undefined) {
    throw usageFailure('no resource is named', 'give --topic, --group, --transactional-id or --cluster');
  }
  for (const operation of operations) checkAcl({ principal, operation });
  const { host } = options;
  const rows = await withAdmin(context.cluster, (admin) =>
    Promise.all(
      operations.map(async (operation) => ({
        operation,
        ...(await admin.security.explainAccess({ principal, host, operation, resourceType, resourceName })),
      })),
    ),
  );
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', rows, [
      { header: 'operation', cell: ({ operation }) => operation },
      { header: 'result', cell: ({ allowed }) => (allowed ? 'allowed' : 'DENIED') },
      { header: 'reason', cell: formatAccessReason },
      { header: 'acl', cell: ({ acl }) => (acl === undefined ? '-' : formatAcl(acl)) },
    ]),
  );
  return rows.every(({ allowed }) => allowed) ? undefined : exitCodes.unhealthy;
}
