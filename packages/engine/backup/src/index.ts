export { BackupManager } from './backup-manager.ts';
export type * from './restore/restore-types.ts';
