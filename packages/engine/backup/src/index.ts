export { backupManifestCodec, type BackupManifest } from './backup-format.ts';
export { BackupManager } from './backup-manager.ts';
export type * from './restore/restore-types.ts';
export { copyIndexCodec } from './copy/copy-format.ts';
