// Shows generated passwords once. They exist only in the state of the page.

import { useState } from 'preact/hooks';
import type { Output } from '../../api.ts';
import { ErrorNotice, Notice } from '../../components/feedback.tsx';
import { Facts } from '../../components/layout.tsx';
import { Copyable } from '../../components/values.tsx';

export type Generated = Output<'namespaces/create'>;

export function useNewPasswords() {
  const [{ passwords, passwordError }, setShown] = useState<Generated>({ passwords: [] });
  return {
    onGenerated: (added: Generated): void =>
      setShown((before) => ({ ...added, passwords: [...before.passwords, ...added.passwords] })),
    notice: (
      <>
        {passwords.length > 0 && (
          <Notice
            tone="info"
            title="Copy these passwords now"
            actions={
              <button type="button" onClick={() => setShown({ passwords: [] })}>
                Hide
              </button>
            }
          >
            <p>They are for SCRAM-SHA-256, and cannot be shown again after you leave this page.</p>
            <Facts
              items={Object.fromEntries(
                passwords.map(({ user, password }) => [user, <Copyable key={user} text={password} />]),
              )}
            />
          </Notice>
        )}
        {passwordError && (
          <ErrorNotice
            title="Some users have no password. Set it on the Access page."
            error={passwordError}
          />
        )}
      </>
    ),
  };
}
