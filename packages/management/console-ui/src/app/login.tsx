// The login with a user of the cluster. The address stays, so a shared link opens afterwards.

import type { ApiError, Credentials, SessionInfo } from '@tidemark/console';
import { useState } from 'preact/hooks';
import { errorOf, request } from '../api.ts';
import { ErrorNotice, Notice } from '../components/feedback.tsx';
import { SelectField, TextField } from '../components/form.tsx';

const METHODS = [
  ['password', 'User and password'],
  ['token', 'Access token'],
] as const;

export function Login({
  methods,
  hasEnded,
  onLogin,
}: {
  methods: SessionInfo['loginMethods'];
  /** The previous session has ended without a logout. */
  hasEnded: boolean;
  onLogin: (session: SessionInfo) => void;
}) {
  const [method, setMethod] = useState(methods[0]);
  const [user, setUser] = useState('');
  const [secret, setSecret] = useState('');
  const [error, setError] = useState<ApiError>();
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    const credentials: Credentials =
      method === 'token' ? { method, token: secret.trim() } : { method: 'password', user, password: secret };
    request<SessionInfo>('POST', 'session', credentials).then(onLogin, (thrown: unknown) =>
      setError(errorOf(thrown)),
    );
  };
  return (
    <main class="login">
      <form class="card stack" onSubmit={onSubmit}>
        <h1 class="brand">
          <img src="icon.svg" alt="" />
          Tidemark
        </h1>
        {method === undefined ? (
          <Notice tone="bad" title="Your certificate names no user">
            <p>It matches none of the ssl.principal.mapping.rules of this node.</p>
          </Notice>
        ) : (
          <>
            <p class="muted">Log in as a user of this cluster. You will have its permissions.</p>
            {hasEnded && (
              <Notice tone="info" title="Your session has ended">
                <p>
                  If this happens right after each login, allow cookies, and make sure that a load balancer
                  sends all your requests to the same broker.
                </p>
              </Notice>
            )}
            {methods.length > 1 && (
              <SelectField label="Method" value={method} onChange={setMethod} options={METHODS} />
            )}
            {method === 'password' && (
              <TextField label="User" value={user} onChange={setUser} autocomplete="username" required />
            )}
            <TextField
              label={method === 'token' ? 'Token' : 'Password'}
              type="password"
              value={secret}
              onChange={setSecret}
              autocomplete={method === 'token' ? 'off' : 'current-password'}
              required
            />
            {error && <ErrorNotice error={error} title="The login has failed" />}
            <button class="primary">Log in</button>
          </>
        )}
      </form>
    </main>
  );
}
