// The manifest, a YAML document with namespaces, queues, topics, group settings, bindings, cron entries, ACLs
// and quotas. The whole document is validated before anything is changed. Unknown fields are errors, because
// a misspelled one would otherwise be ignored.
import type { AclEntry, NamespaceLimits, QuotaDescription } from '@tidemark/client/admin';
import {
  formatSetting,
  groupConfigs,
  parseConfigValue,
  specOf,
  topicConfigs,
  queueOptionNames,
} from '@tidemark/config';
import { formatBindingTarget, type BindingSet } from '../groups/group-bindings.ts';
import { invalidInputError } from '../operation-error.ts';
import { parseQueueOptions, type QueueOptions } from '../queues/queue-options.ts';
import { checkAcl } from './acl-entry.ts';
import { formatCronTarget, parseCronEntry, type CronEntry } from './cron-entry.ts';
import { fieldsOf, flagOf, listOf, sectionOf, textOf, type Fields } from './manifest-fields.ts';

export interface TopicManifest {
  readonly name: string;
  /** If absent, new topics get the cluster's default, and existing ones keep their partitions. */
  readonly partitions?: number;
  readonly replicas?: number;
  /**
   * All settings that differ from the cluster's. If absent, the settings of an existing topic are not
   * changed.
   */
  readonly configs?: Readonly<Record<string, string>>;
}

/** Absent options are not changed. */
export interface QueueManifest extends QueueOptions {
  readonly name: string;
  /** `partitions` and `replicas` cannot change. If absent, a new queue gets the cluster's default. */
  readonly partitions?: number;
  readonly replicas?: number;
  /**
   * Lets a new queue take over existing topics, as in `admin.queues.create`. Exported manifests omit this
   * field.
   */
  readonly adopt?: boolean | undefined;
}

export interface GroupManifest {
  readonly name: string;
  /** All settings that differ from the cluster's. If absent, the settings are not changed. */
  readonly configs?: Readonly<Record<string, string>>;
}

/** Absent fields of an existing namespace are not changed. */
export interface NamespaceManifest {
  readonly name: string;
  /** Names of the namespace's users. A manifest never contains passwords. */
  readonly users?: readonly string[];
  readonly limits?: NamespaceLimits;
  readonly topicDefaults?: Readonly<Record<string, string>>;
  readonly groupDefaults?: Readonly<Record<string, string>>;
  /**
   * `adopt` and `allowAnonymous` apply to the creation, as in `admin.namespaces.create`. They are not
   * exported.
   */
  readonly adopt?: boolean;
  readonly allowAnonymous?: boolean;
}

export interface Manifest {
  readonly namespaces?: readonly NamespaceManifest[];
  readonly queues?: readonly QueueManifest[];
  readonly topics: readonly TopicManifest[];
  readonly groups?: readonly GroupManifest[];
  /** If absent, this file does not manage bindings. */
  readonly bindings?: readonly BindingSet[];
  /** If absent, this file does not manage cron entries. */
  readonly cron?: readonly CronEntry[];
  /** If absent, this file does not manage ACLs. */
  readonly acls?: readonly AclEntry[];
  /** If absent, this file does not manage quotas. */
  readonly quotas?: readonly QuotaDescription[];
}

/** The file is read into memory as a whole. The limit allows about 100,000 topics. */
export const MAX_MANIFEST_BYTES = 16 * 1024 * 1024;

const LIMITS: readonly (keyof NamespaceLimits)[] = [
  'maxPartitions',
  'maxStorageBytes',
  'maxGroups',
  'maxTransactionalIds',
  'producerByteRate',
  'consumerByteRate',
  'maxConnections',
];
const ACL_DEFAULTS = { patternType: 'literal', host: '*', permission: 'allow' } as const;
const ACL_FIELDS = [
  'resourceType',
  'resourceName',
  'patternType',
  'principal',
  'host',
  'operation',
  'permission',
] as const;

/** Parses YAML or JSON. Throws an `OperationError` with the location of the first error. */
export async function parseManifest(text: string, source: string): Promise<Manifest> {
  const { parse, YAMLParseError } = await import('yaml');
  let value: unknown;
  try {
    value = parse(text, { maxAliasCount: 0 });
  } catch (error) {
    if (error instanceof YAMLParseError || error instanceof ReferenceError) {
      throw invalidInputError(`${source} is not valid YAML: ${error.message.trimEnd()}`);
    }
    throw error;
  }
  const root = fieldsOf(value, source, [
    'namespaces',
    'queues',
    'topics',
    'groups',
    'bindings',
    'cron',
    'acls',
    'quotas',
  ]);
  return {
    ...sectionOf(root, 'namespaces', namespaceOf, ({ name }) => name),
    ...sectionOf(root, 'queues', queueOf, ({ name }) => name),
    topics: [],
    ...sectionOf(root, 'topics', topicOf, ({ name }) => name),
    ...sectionOf(root, 'groups', groupOf, ({ name }) => name),
    ...sectionOf(root, 'bindings', bindingSetOf, formatBindingTarget),
    ...sectionOf(root, 'cron', parseCronEntry, formatCronTarget),
    ...sectionOf(root, 'acls', aclOf),
    ...sectionOf(root, 'quotas', quotaOf, formatQuotaTarget),
  };
}

function namespaceOf(value: unknown, index: number): NamespaceManifest {
  const where = `namespaces[${index}]`;
  const fields = fieldsOf(value, where, [
    'name',
    'users',
    'limits',
    'topicDefaults',
    'groupDefaults',
    'adopt',
    'allowAnonymous',
  ]);
  const { name, users, limits, topicDefaults, groupDefaults, adopt, allowAnonymous } = fields;
  const given = fieldsOf(limits ?? {}, `${where}.limits`, LIMITS);
  const counts = LIMITS.flatMap((limit) => Object.entries(countOf(given, limit, `${where}.limits`)));
  return {
    name: textOf(name, `${where}.name`),
    ...(users !== undefined && {
      users: listOf(users, `${where}.users`).map((user, at) => textOf(user, `${where}.users[${at}]`)),
    }),
    ...(limits !== undefined && { limits: Object.fromEntries(counts) }),
    ...(topicDefaults !== undefined && {
      topicDefaults: configsOf('topic', topicDefaults, `${where}.topicDefaults`),
    }),
    ...(groupDefaults !== undefined && {
      groupDefaults: configsOf('group', groupDefaults, `${where}.groupDefaults`),
    }),
    adopt: flagOf(adopt, `${where}.adopt`),
    allowAnonymous: flagOf(allowAnonymous, `${where}.allowAnonymous`),
  };
}

function groupOf(value: unknown, index: number): GroupManifest {
  const where = `groups[${index}]`;
  const { name, configs } = fieldsOf(value, where, ['name', 'configs']);
  return {
    name: textOf(name, `${where}.name`),
    ...(configs === undefined ? {} : { configs: configsOf('group', configs, `${where}.configs`) }),
  };
}

function bindingSetOf(value: unknown, index: number): BindingSet {
  const where = `bindings[${index}]`;
  const fields = fieldsOf(value, where, ['group', 'topic', 'patterns', 'keys', 'selectors', 'fanout']);
  const { group, topic, fanout } = fields;
  const texts = (name: string): readonly string[] => {
    // YAML reads `patterns: #` as a comment, which would remove all bindings.
    if (fields[name] === null) throw invalidInputError(`${where}.${name} must be a list`, 'put # in quotes');
    return listOf(fields[name], `${where}.${name}`).map((each, at) =>
      textOf(each, `${where}.${name}[${at}]`, true),
    );
  };
  return {
    group: textOf(group, `${where}.group`),
    topic: textOf(topic, `${where}.topic`),
    patterns: texts('patterns'),
    keys: texts('keys'),
    selectors: texts('selectors'),
    fanout: flagOf(fanout, `${where}.fanout`),
  };
}

function queueOf(value: unknown, index: number): QueueManifest {
  const where = `queues[${index}]`;
  const fields = fieldsOf(value, where, ['name', 'partitions', 'replicas', 'adopt', ...queueOptionNames]);
  return {
    name: textOf(fields['name'], `${where}.name`),
    ...countOf(fields, 'partitions', where),
    ...countOf(fields, 'replicas', where),
    ...(flagOf(fields['adopt'], `${where}.adopt`) && { adopt: true }),
    ...parseQueueOptions(fields, `${where}.`),
  };
}

function topicOf(value: unknown, index: number): TopicManifest {
  const where = `topics[${index}]`;
  const fields = fieldsOf(value, where, ['name', 'partitions', 'replicas', 'configs']);
  const configs = fields['configs'];
  return {
    name: textOf(fields['name'], `${where}.name`),
    ...countOf(fields, 'partitions', where),
    ...countOf(fields, 'replicas', where),
    ...(configs === undefined ? {} : { configs: configsOf('topic', configs, `${where}.configs`) }),
  };
}

export function configsOf(
  type: 'group' | 'topic',
  value: unknown,
  where: string,
): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(fieldsOf(value ?? {}, where)).map(([name, setting]) => {
      const isScalar = ['string', 'number', 'boolean'].includes(typeof setting);
      if (!isScalar) throw invalidInputError(`${where}.${name} must be a string, a number or a boolean`);
      // Parsing integers above 2^53 has already lost digits.
      if (typeof setting === 'number' && Number.isInteger(setting) && !Number.isSafeInteger(setting)) {
        throw invalidInputError(`${where}.${name} is too large for a YAML number`, 'put it in quotes');
      }
      return [name, asBrokersShow(type, name, String(setting))];
    }),
  );
}

/**
 * Converts `7d` to `604800000`, so that another notation of the same value is not a change. The plan reports
 * invalid values.
 */
function asBrokersShow(type: 'group' | 'topic', name: string, text: string): string {
  const spec = type === 'topic' ? specOf(topicConfigs, name) : specOf(groupConfigs, name);
  const parsed = spec === undefined ? undefined : parseConfigValue(spec, text);
  return parsed?.ok === true ? formatSetting(spec!, parsed.value) : text;
}

function aclOf(value: unknown, index: number): AclEntry {
  const where = `acls[${index}]`;
  const fields = { ...ACL_DEFAULTS, ...fieldsOf(value, where, ACL_FIELDS) };
  const text = (name: (typeof ACL_FIELDS)[number]): string =>
    textOf((fields as Fields)[name], `${where}.${name}`);
  const acl = {
    resourceType: text('resourceType'),
    resourceName: text('resourceName'),
    patternType: text('patternType'),
    principal: text('principal'),
    host: text('host'),
    operation: text('operation'),
    permission: text('permission'),
  };
  checkAcl(acl, where);
  return acl;
}

function quotaOf(value: unknown, index: number): QuotaDescription {
  const where = `quotas[${index}]`;
  const { user, clientId, ip, values } = fieldsOf(value, where, ['user', 'clientId', 'ip', 'values']);
  if (user === undefined && clientId === undefined && ip === undefined) {
    throw invalidInputError(
      `${where} names neither a user nor a clientId nor an ip`,
      'an empty name is the default quota',
    );
  }
  const limits = Object.entries(fieldsOf(values, `${where}.values`)).map(([name, limit]) => {
    if (typeof limit === 'number' && Number.isFinite(limit)) return [name, limit] as const;
    throw invalidInputError(`${where}.values.${name} must be a number`);
  });
  return {
    ...(user === undefined ? {} : { user: textOf(user, `${where}.user`, true) }),
    ...(clientId === undefined ? {} : { clientId: textOf(clientId, `${where}.clientId`, true) }),
    ...(ip === undefined ? {} : { ip: textOf(ip, `${where}.ip`, true) }),
    values: Object.fromEntries(limits),
  };
}

function countOf(fields: Fields, name: string, where: string): Readonly<Record<string, number>> {
  const value = fields[name];
  if (value === undefined) return {};
  if (typeof value === 'number' && Number.isSafeInteger(value) && value > 0) return { [name]: value };
  throw invalidInputError(`${where}.${name} must be a whole number of at least 1`);
}

/** Formats the target of a quota as a plan shows it, for example `user ann client app`. */
export const formatQuotaTarget = ({ user, clientId, ip }: QuotaDescription): string =>
  [
    ...(user === undefined ? [] : [`user ${user || '(default)'}`]),
    ...(clientId === undefined ? [] : [`client ${clientId || '(default)'}`]),
    ...(ip === undefined ? [] : [`ip ${ip || '(default)'}`]),
  ].join(' ');
