// The prefixes of the transactional IDs that `connect()` generates. A user that may write an ID can also list it and
// abort its transactions, so applications must not have to share a prefix. The slash keeps an ACL for `shop` from
// matching the IDs of `shop-eu`.

/** Whether the user gets a prefix of its own. */
export const isPlainUserName = (user: string): boolean => /^\w[\w.-]{0,99}$/.test(user);

/** For `Topic.process`. Plain gRPC consumers have the same prefix. */
export const groupTransactionPrefix = (group: string): string => `${group}/`;

/** For transactions, flows and the results of jobs. `user` is empty if the client does not know its name. */
export const userTransactionPrefix = (user: string): string =>
  isPlainUserName(user) ? `tidemark-${user}/` : 'tidemark-';
