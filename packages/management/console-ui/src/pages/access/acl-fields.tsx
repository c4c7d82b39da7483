// What ACLs and the access check have in common: a principal, an operation and a resource.

import type { Input } from '../../api.ts';
import { SelectField, TextField } from '../../components/form.tsx';
import { Facts } from '../../components/layout.tsx';

export type Acl = Input<'acls/remove'>;
export type Access = Omit<Acl, 'patternType' | 'permission'>;

const RESOURCES: Readonly<Record<string, { title: string; operations: readonly string[] }>> = {
  topic: {
    title: 'Topic',
    operations: [
      'read',
      'write',
      'create',
      'delete',
      'alter',
      'describe',
      'describe-configs',
      'alter-configs',
    ],
  },
  group: { title: 'Group', operations: ['read', 'delete', 'describe', 'describe-configs', 'alter-configs'] },
  'transactional-id': { title: 'Transactional ID', operations: ['write', 'describe'] },
  cluster: {
    title: 'Cluster',
    operations: [
      'describe',
      'alter',
      'create',
      'describe-configs',
      'alter-configs',
      'cluster-action',
      'idempotent-write',
    ],
  },
};

export const NEW_ACCESS: Access = {
  principal: '',
  operation: 'read',
  resourceType: 'topic',
  resourceName: '',
  host: '',
};

/** For the command line. The type can come from a link, which must not choose other options. */
export function accessOptions({ operation, resourceType, resourceName, host }: Access): string[] {
  const type = Object.hasOwn(RESOURCES, resourceType) ? resourceType : 'TYPE';
  return [
    '--operation',
    operation,
    `--${type}`,
    ...(type === 'cluster' ? [] : [resourceName || 'NAME']),
    ...(host === '' ? [] : ['--host', host]),
  ];
}

export function resourceText({ resourceType, resourceName, patternType }: Acl): string {
  const type = resourceType.replace('-id', ' ID');
  if (type === 'cluster') return 'the cluster';
  if (patternType === 'prefixed') return `${type}s that start with ${resourceName}`;
  return resourceName === '*' ? `all ${type}s` : `${type} ${resourceName}`;
}

export const AclFacts = ({ acl }: { acl: Acl }) => (
  <Facts
    items={{
      [acl.permission === 'allow' ? 'Allows' : 'Denies']: `${acl.operation} on ${resourceText(acl)}`,
      Principal: acl.principal,
      From: acl.host === '*' ? 'any address' : acl.host,
    }}
  />
);

/** `isRule`: the fields of an ACL, which can have wildcards. */
export function AccessFields({
  value,
  onChange,
  isRule = false,
}: {
  value: Access;
  onChange: (changes: Partial<Access>) => void;
  isRule?: boolean;
}) {
  const operations = new Set([
    ...(RESOURCES[value.resourceType]?.operations ?? []),
    ...(isRule ? ['all'] : []),
    value.operation,
  ]);
  const setType = (resourceType: string): void =>
    onChange({
      resourceType,
      resourceName: resourceType === 'cluster' ? 'kafka-cluster' : '',
      operation: RESOURCES[resourceType]!.operations[0]!,
    });
  const placeholder = isRule ? 'A name, or * for all' : '';
  return (
    <>
      <TextField
        label="User"
        placeholder={placeholder}
        value={value.principal.replace(/^User:/, '')}
        onChange={(user) => onChange({ principal: user && `User:${user.replace(/^User:/, '')}` })}
        required
      />
      <TextField
        label="Client address"
        placeholder="Optional"
        value={value.host}
        onChange={(host) => onChange({ host })}
      />
      <SelectField
        label="Resource type"
        value={value.resourceType}
        onChange={setType}
        options={Object.entries(RESOURCES).map(([type, { title }]) => [type, title])}
      />
      <TextField
        label="Resource name"
        placeholder={placeholder}
        value={value.resourceName}
        onChange={(resourceName) => onChange({ resourceName })}
        disabled={value.resourceType === 'cluster'}
        required
      />
      <SelectField
        label="Operation"
        value={value.operation}
        onChange={(operation) => onChange({ operation })}
        options={[...operations].map((each) => [each, each])}
      />
    </>
  );
}
