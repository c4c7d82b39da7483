export { NamespaceContents } from './namespace-contents.ts';
export { NamespaceStorage } from './namespace-storage.ts';
