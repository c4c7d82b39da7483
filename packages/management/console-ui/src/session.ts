// The user of the console.

import type { SessionInfo } from '@tidemark/console';
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';

export type User = NonNullable<SessionInfo['user']>;

export const UserContext = createContext<User | undefined>(undefined);

export const useUser = (): User => useContext(UserContext)!;
