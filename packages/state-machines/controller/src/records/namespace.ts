// Records about namespaces and their users.
import { nullable, text } from '@tidemark/codec';
import { namespaceFields, namespaceTable, namespaceUserTable } from '../namespaces/namespace-tables.ts';
import { defineRecord } from './record.ts';

export const namespace = defineRecord({
  type: 'namespace',
  code: 70,
  key: { name: text },
  fields: namespaceFields,
  apply: ({ parts }, { type: _, ...value }) => namespaceTable.put(parts, value),
  stored: (now, before) => namespaceTable.changes(now, before),
});

export const removeNamespace = defineRecord({
  type: 'removeNamespace',
  code: 71,
  key: { name: text },
  fields: {},
  apply: ({ parts }, { name }) => namespaceTable.delete(parts, name),
});

export const namespaceUser = defineRecord({
  type: 'namespaceUser',
  code: 72,
  key: { principal: text },
  fields: { namespace: nullable(text) },
  apply: ({ parts }, { type: _, ...user }) => namespaceUserTable.put(parts, user),
  stored: (now, before) => namespaceUserTable.changes(now, before),
});

export const removeNamespaceUser = defineRecord({
  type: 'removeNamespaceUser',
  code: 73,
  key: { principal: text },
  fields: {},
  apply: ({ parts }, { principal }) => namespaceUserTable.delete(parts, principal),
});
