export { NamespaceContents } from './namespace-contents.ts';
