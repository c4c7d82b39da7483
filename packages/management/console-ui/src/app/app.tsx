// Shows the login or the console.

import type { SessionInfo } from '@tidemark/console';
import { useEffect, useState } from 'preact/hooks';
import { apiEvents, errorOf, request, type Query } from '../api.ts';
import { Loaded } from '../components/feedback.tsx';
import { UserContext } from '../session.ts';
import { Login } from './login.tsx';
import { Shell } from './shell.tsx';

export function App() {
  const [session, setSession] = useState<Query<SessionInfo>>({});
  const [hasEnded, setEnded] = useState(false);
  const load = (method: 'GET' | 'DELETE'): void =>
    void request<SessionInfo>(method, 'session').then(
      (data) => setSession({ data }),
      (thrown: unknown) => setSession({ error: errorOf(thrown) }),
    );
  useEffect(() => {
    load('GET');
    apiEvents.addEventListener('logout', () => {
      setEnded(true);
      load('GET');
    });
  }, []);
  const onLogin = (data: SessionInfo): void => {
    setEnded(false);
    setSession({ data });
  };
  return (
    <Loaded query={session}>
      {({ user, loginMethods }) =>
        user === undefined ? (
          <Login methods={loginMethods} hasEnded={hasEnded} onLogin={onLogin} />
        ) : (
          <UserContext.Provider value={user}>
            <Shell onLogout={loginMethods.length > 0 ? () => load('DELETE') : undefined} />
          </UserContext.Provider>
        )
      }
    </Loaded>
  );
}
