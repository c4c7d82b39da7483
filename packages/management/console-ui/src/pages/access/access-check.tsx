// Checks whether a user may do something, and shows the rule that decides.

import { useState } from 'preact/hooks';
import { useQuery } from '../../api.ts';
import { Loaded, Notice } from '../../components/feedback.tsx';
import { Command } from '../../components/values.tsx';
import { hrefWith, parameter } from '../../router.ts';
import { AccessFields, accessOptions, AclFacts, NEW_ACCESS, type Access } from './acl-fields.tsx';

export function AccessCheck() {
  const checked = Object.fromEntries(
    Object.entries(NEW_ACCESS).map(([name, value]) => [name, parameter(name) ?? value]),
  ) as Access;
  return (
    <>
      <CheckForm checked={checked} />
      {checked.principal !== '' && checked.resourceName !== '' && <Result access={checked} />}
    </>
  );
}

function CheckForm({ checked }: { checked: Access }) {
  const [edits, setEdits] = useState<Partial<Access>>({});
  const draft = { ...checked, ...edits };
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    location.assign(hrefWith(draft));
    setEdits({});
  };
  return (
    <form class="card toolbar access-check" onSubmit={onSubmit}>
      <AccessFields value={draft} onChange={(changes) => setEdits((before) => ({ ...before, ...changes }))} />
      <button class="primary">Check</button>
    </form>
  );
}

const Result = ({ access }: { access: Access }) => (
  <Loaded query={useQuery('acls/explain', { ...access, host: access.host || undefined })}>
    {({ isAllowed, aclsWouldAllow = true, reason, acl }) => (
      <>
        <Notice
          tone={isAllowed ? (aclsWouldAllow ? 'good' : 'warning') : 'bad'}
          title={`${isAllowed ? 'Allowed' : 'Denied'}: ${access.operation} on ${access.resourceName} by ${access.principal}`}
        >
          <p>Reason: {reason}.</p>
          {acl && <AclFacts acl={acl} />}
        </Notice>
        <Command args={['acl', 'test', '--principal', access.principal, ...accessOptions(access)]} />
      </>
    )}
  </Loaded>
);
