// Implements `tidemark cluster set-bucket`, which adds a bucket to the files of all hosts, or changes its
// keys. It never changes the secret of the backups, so older backups and copies of the folder stay usable.
import type { CommandContext } from '../../command-context.ts';
import { confirm } from '../confirmation.ts';
import { applyBucket, chooseBucket, readBucket, type BucketOptions } from './bucket.ts';
import {
  archive,
  composePath,
  createFiles,
  readComposeFiles,
  readSecrets,
  secretFiles,
  secretsFolder,
} from './cluster-folder.ts';
import { KEEP_FOLDER, printNextSteps } from './next-steps.ts';

export async function setBucket(
  context: CommandContext,
  [url]: readonly string[],
  options: BucketOptions & { readonly dir: string },
): Promise<undefined> {
  const { dir } = options;
  const composeFiles = readComposeFiles(dir);
  const current = readBucket(dir, composeFiles[0]!);
  const bucket = await chooseBucket(context, url!, options, current?.url === url ? current : undefined);
  if (current !== undefined && (current.url !== url || current.endpoint !== bucket.endpoint)) {
    await confirm(
      context,
      `Replace the bucket ${current.url}? Backups and tiered records become unreadable unless the new one has their objects.`,
    );
  }
  const files: Record<string, string> = {};
  for (const file of composeFiles) {
    const { host } = file;
    Object.assign(files, secretFiles(host, applyBucket(bucket, file, readSecrets(dir, host))));
    files[composePath(host)] = file.toString();
  }
  const hosts = composeFiles.map(({ host }) => host);
  archive(dir, [...hosts.map(composePath), ...hosts.map(secretsFolder)]);
  createFiles(dir, files);
  return printNextSteps(context, hosts, [
    `Wrote ${bucket.url} into the files of ${hosts.length} hosts. ./update-hosts.sh applies them, one host at a time.`,
    KEEP_FOLDER,
  ]);
}
