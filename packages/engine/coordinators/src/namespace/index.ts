export { NamespaceContents } from './namespace-contents.ts';
export { NamespaceLimiter } from './namespace-limiter.ts';
