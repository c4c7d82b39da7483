export { backupManifestCodec, type BackupManifest } from './backup-format.ts';
export { BackupManager } from './backup-manager.ts';
export type * from './restore/restore-types.ts';
export { BackupScope } from './copy/backup-scope.ts';
export { copyIndexCodec, type Chunk } from './copy/copy-format.ts';
export { inspectCopy, readChunk, readCopyIndex } from './copy/stored-copies.ts';
