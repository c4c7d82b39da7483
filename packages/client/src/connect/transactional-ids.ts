// The prefixes of the transactional IDs that `connect()` generates. A user that may write an ID can also list
// it and abort its transactions, so applications must not have to share a prefix. The slash keeps an ACL for
// `shop` from matching the IDs of `shop-eu`.
import { clientConfigs, saslLogin } from '@tidemark/config';
import { resolveClientConfig } from '../settings/config-values.ts';

/** Whether a user name is simple enough to be embedded in the prefix of transactional IDs. */
export const isPlainUserName = (user: string): boolean => /^\w[\w.-]{0,99}$/.test(user);

/**
 * Returns the prefix of transactional IDs for `Topic.process`. Consumers that use plain gRPC get the same
 * prefix.
 */
export const groupTransactionPrefix = (group: string): string => `${group}/`;

/**
 * Returns the prefix of transactional IDs for transactions, flows and job completions. `user` is empty if the
 * client does not know its user name.
 */
export const userTransactionPrefix = (user: string): string =>
  isPlainUserName(user) ? `tidemark-${user}/` : 'tidemark-';

/** Returns `userTransactionPrefix` for the login in a client's settings. Throws INVALID_CONFIG. */
export const loginTransactionPrefix = (config: object | undefined): string =>
  userTransactionPrefix(saslLogin(resolveClientConfig(clientConfigs, config)).user);
