export { FolderStore, type FolderStoreOptions } from './folder/folder-store.ts';
export { openObjectStore } from './open-object-store.ts';
