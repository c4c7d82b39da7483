export { FolderStore } from './folder/folder-store.ts';
export { openObjectStore } from './open-object-store.ts';
