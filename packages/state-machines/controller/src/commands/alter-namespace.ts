// AlterNamespace: creates a namespace or changes it, atomically with its users.
import { type CodecValue, flag, listOf, optional, struct, text } from '@tidemark/codec';
import {
  plainConfigText,
  specOf,
  checkGroupOverrides,
  checkTopicOverrides,
  type ConfigOverrides,
  describeProblems,
  groupConfigs,
  referencedNames,
  topicConfigs,
} from '@tidemark/config';
import { failure, type Failure, isFailure, validateNamespaceName } from '@tidemark/core';
import { isValidName, MAX_PRINCIPAL_LENGTH, tooManyEntriesFailure } from '../access-names.ts';
import { checkBindingTarget } from '../bindings/binding-rules.ts';
import { signedVarint } from '../field-codecs.ts';
import { checkGroupFilter } from '../group-filter.ts';
import { applyRecord } from '../image/image-builder.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import {
  checkReferences,
  checkReservedPrefix,
  lockUserRecords,
  namespaceNotFound,
  principalsInNamespace,
} from '../namespaces/namespace-rules.ts';
import { limitFields, namespaceLimitNames, type NamespaceLimits } from '../namespaces/namespace-tables.ts';
import { commandResult, defineCommand } from './command.ts';

const MAX_NAMESPACES = 10_000;
/**
 * The number of users in a namespace is limited because closing the namespace locks all of them in one batch
 * of metadata records.
 */
const MAX_USERS = 1_000;

/** An undefined `value` removes the default. */
const defaultChanges = listOf(struct({ name: text, value: optional(text) }));

/**
 * Errors: DUPLICATE_RESOURCE, RESOURCE_NOT_FOUND, INVALID_REQUEST, INVALID_CONFIG, INVALID_TOPIC_EXCEPTION,
 * POLICY_VIOLATION.
 */
export const alterNamespace = defineCommand({
  type: 'alterNamespace',
  code: 70,
  fields: {
    name: text,
    create: flag,
    addPrincipals: listOf(text),
    removePrincipals: listOf(text),
    /** -1 removes a limit. */
    limits: struct(limitFields(signedVarint)),
    topicDefaults: defaultChanges,
    groupDefaults: defaultChanges,
  },
  response: {},
  growth: ({ name }, image) => (image.access.namespaces.get(name) === undefined ? 'new' : 'existing'),
  handle: (command, { image, nextOffset }) => {
    const { name, create } = command;
    const error = checkName(image, name, create);
    if (error !== undefined) return error;
    const current = image.access.namespaces.get(name);
    const limits = changedLimits(current?.limits, command.limits);
    if (isFailure(limits)) return limits;
    const topicDefaults = changedDefaults('topic', current?.topicDefaults, command.topicDefaults);
    if (isFailure(topicDefaults)) return topicDefaults;
    const groupDefaults = changedDefaults('group', current?.groupDefaults, command.groupDefaults);
    if (isFailure(groupDefaults)) return groupDefaults;
    const users = userRecords(image, name, command.addPrincipals, command.removePrincipals);
    if (isFailure(users)) return users;
    const record = {
      type: 'namespace',
      name,
      limits,
      topicDefaults,
      groupDefaults,
      isDeleting: false,
    } as const;
    const conflict = create ? findConflict(applyRecord(image, record, nextOffset)) : undefined;
    return conflict ?? commandResult({}, [record, ...users]);
  },
});

function checkName(
  { access: { namespaces } }: MetadataImage,
  name: string,
  create: boolean,
): Failure | undefined {
  const problem = validateNamespaceName(name);
  if (problem !== undefined) return failure('INVALID_REQUEST', problem);
  const current = namespaces.get(name);
  if (current?.isDeleting === true) {
    return failure(
      'INVALID_REQUEST',
      `Namespace ${name} is being deleted. To finish that, run: tidemark namespace delete ${name}`,
    );
  }
  if (!create) return current === undefined ? namespaceNotFound(name) : undefined;
  if (current !== undefined) return failure('DUPLICATE_RESOURCE', `Namespace ${name} already exists.`);
  return namespaces.size < MAX_NAMESPACES ? undefined : tooManyEntriesFailure(MAX_NAMESPACES);
}

/** Existing topics and groups must follow the rules of a new namespace. */
function findConflict(image: MetadataImage): Failure | undefined {
  return [
    ...[...image.topics()].map(
      ({ name, configs }) => checkReservedPrefix(image, name) ?? checkReferences(image, name, configs),
    ),
    ...image
      .configuredGroups()
      .map((groupId) => checkReferences(image, groupId, image.groupOverrides(groupId))),
    ...image
      .boundGroups()
      .flatMap((groupId) =>
        image.boundTopics(groupId).map((topic) => checkBindingTarget(image, topic, groupId)),
      ),
  ].find(isFailure);
}

function changedLimits(
  current: NamespaceLimits | undefined,
  changes: NamespaceLimits,
): NamespaceLimits | Failure {
  const limits: Partial<Record<keyof NamespaceLimits, number>> = {};
  for (const name of namespaceLimitNames) {
    const value = changes[name] ?? current?.[name] ?? -1;
    if (value === -1) continue;
    if (value < 1)
      return failure('INVALID_REQUEST', `${name} is ${value}. Use 1 or more, or remove the limit.`);
    limits[name] = value;
  }
  return limits;
}

function changedDefaults(
  type: 'topic' | 'group',
  current: ConfigOverrides | undefined,
  changes: CodecValue<typeof defaultChanges>,
): ConfigOverrides | Failure {
  const next = new Map(current);
  for (const { name, value } of changes) {
    if (value === undefined) {
      next.delete(name);
      continue;
    }
    if (referencedNames(name, value).length > 0) {
      return failure(
        'INVALID_CONFIG',
        `${name} cannot have a default, because it names a topic or group. Set it for each ${type}.`,
      );
    }
    next.set(name, plainConfigText(specOf(type === 'topic' ? topicConfigs : groupConfigs, name), value));
  }
  const problems =
    type === 'topic' ? checkTopicOverrides(next) : [...checkGroupOverrides(next), ...checkGroupFilter(next)];
  return problems.length === 0 ? next : failure('INVALID_CONFIG', describeProblems(problems));
}

function userRecords(
  image: MetadataImage,
  namespace: string,
  added: readonly string[],
  removed: readonly string[],
): readonly MetadataRecord[] | Failure {
  const members = new Set(principalsInNamespace(image, namespace));
  const records: MetadataRecord[] = [];
  for (const principal of removed) {
    if (!members.delete(principal)) {
      return failure('RESOURCE_NOT_FOUND', `${principal.slice(0, 255)} is not in namespace ${namespace}.`);
    }
    records.push(...lockUserRecords(image, principal));
  }
  for (const principal of new Set(added)) {
    if (!isValidName(principal, MAX_PRINCIPAL_LENGTH) || ['User:', 'User:*'].includes(principal)) {
      return failure(
        'INVALID_REQUEST',
        `${JSON.stringify(principal.slice(0, 255))} is not the name of a single user.`,
      );
    }
    // With a doubled prefix, the principal would not match the intended user, who would then not be confined
    // to the namespace.
    if (principal.startsWith('User:User:'))
      return failure('INVALID_REQUEST', 'Name the users without "User:".');
    const other = image.access.namespaceUsers.get(principal)?.namespace ?? namespace;
    if (other !== namespace) {
      return failure(
        'DUPLICATE_RESOURCE',
        `${principal} is in namespace ${other}. A user belongs to one namespace: choose another name.`,
      );
    }
    if (members.add(principal).size > MAX_USERS) {
      return failure('POLICY_VIOLATION', `A namespace has at most ${MAX_USERS} users.`);
    }
    records.push({ type: 'namespaceUser', principal, namespace });
  }
  return records;
}
