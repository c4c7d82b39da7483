// The ACLs, and the dialogs that change them.

import { useState } from 'preact/hooks';
import { post, useQuery } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Badge, Empty, Loaded, Notice } from '../../components/feedback.tsx';
import { Checkbox, SelectField } from '../../components/form.tsx';
import { ListFilter, PagedTable, paging, type Column } from '../../components/table.tsx';
import { Command } from '../../components/values.tsx';
import { useUser } from '../../session.ts';
import { AccessFields, accessOptions, AclFacts, NEW_ACCESS, resourceText, type Acl } from './acl-fields.tsx';

const commandOf = (verb: string, acl: Acl) => [
  'acl',
  verb,
  `--${acl.permission}`,
  acl.principal || 'User:NAME',
  ...accessOptions(acl),
  ...(acl.patternType === 'prefixed' ? ['--prefixed'] : []),
];
const aclKey = (acl: Acl): string => JSON.stringify(commandOf('add', acl));

const columns: readonly Column<Acl>[] = [
  {
    title: 'User',
    cell: ({ principal }) => (
      <strong>{principal === 'User:*' ? 'All users' : principal.replace(/^User:/, '')}</strong>
    ),
  },
  {
    title: 'Permission',
    cell: ({ permission }) => <Badge tone={permission === 'allow' ? 'good' : 'bad'}>{permission}</Badge>,
  },
  { title: 'Operation', cell: ({ operation }) => operation },
  { title: 'Resource', cell: resourceText },
  { title: 'From', cell: ({ host }) => (host === '*' ? 'any address' : host) },
  { title: 'Actions', kind: 'actions', cell: (acl) => <AclActions acl={acl} /> },
];

export const AclList = () => (
  <>
    <div class="heading">
      <ListFilter label="Filter by user or resource" />
      <Action label="Add ACL" title="Add an ACL" variant="primary">
        <AclForm />
      </Action>
    </div>
    <Loaded query={useQuery('acls', paging())}>
      {(data) => (
        <PagedTable
          label="ACLs"
          data={data}
          columns={columns}
          rowKey={aclKey}
          empty={
            <Empty title="No ACLs">
              <p>A producer needs write on its topic. A consumer needs read on its topic and on its group.</p>
            </Empty>
          }
        />
      )}
    </Loaded>
  </>
);

function OwnAccessNotice({ lost }: { lost: readonly (Acl | false)[] }) {
  const own = ['User:*', useUser().principal];
  return lost.some((acl) => acl && own.includes(acl.principal)) ? (
    <Notice tone="warning" title="This can take away your own access" />
  ) : null;
}

const AclActions = ({ acl }: { acl: Acl }) => (
  <>
    <Action label="Change" title="Change this ACL" variant="small">
      <AclForm replaces={acl} />
    </Action>
    <Action label="Remove" title="Remove this ACL?" variant="small">
      <ActionForm
        submit="Remove ACL"
        isDestructive
        command={commandOf('remove', acl)}
        run={() => post('acls/remove', acl).then(() => 'Removed the ACL.')}
      >
        <AclFacts acl={acl} />
        <p>The remaining ACLs then decide, also for connected clients.</p>
        <OwnAccessNotice lost={[acl.permission === 'allow' && acl]} />
      </ActionForm>
    </Action>
  </>
);

function AclForm({ replaces }: { replaces?: Acl }) {
  const [draft, setDraft] = useState(
    replaces ?? { ...NEW_ACCESS, patternType: 'literal', permission: 'allow' },
  );
  const change = (changes: Partial<Acl>): void => setDraft((before) => ({ ...before, ...changes }));
  const isNamed = draft.resourceType !== 'cluster' && draft.resourceName !== '*';
  const acl = { ...draft, host: draft.host || '*', patternType: isNamed ? draft.patternType : 'literal' };
  const isChanged = replaces !== undefined && aclKey(replaces) !== aclKey(acl);
  return (
    <ActionForm
      submit={replaces ? 'Change ACL' : 'Add ACL'}
      isReady={!replaces || isChanged}
      command={isChanged ? commandOf('remove', replaces) : commandOf('add', acl)}
      run={() => post('acls/add', { acl, replaces }).then(() => 'Saved the ACL.')}
    >
      <div class="field-pairs">
        <AccessFields value={draft} onChange={change} isRule />
        <SelectField
          label="Permission"
          value={draft.permission}
          onChange={(permission) => change({ permission })}
          options={[
            ['allow', 'Allow'],
            ['deny', 'Deny, even if another ACL allows it'],
          ]}
        />
      </div>
      {isNamed && (
        <Checkbox
          label="Match every name with this prefix"
          value={draft.patternType === 'prefixed'}
          onChange={(isPrefix) => change({ patternType: isPrefix ? 'prefixed' : 'literal' })}
        />
      )}
      <OwnAccessNotice
        lost={[acl.permission === 'deny' && acl, replaces?.permission === 'allow' && replaces]}
      />
      {isChanged && <Command args={commandOf('add', acl)} />}
    </ActionForm>
  );
}
