// All parts of the fixtures.
import type { Content } from './content.ts';
import * as definitions from './contents/definitions.ts';
import * as groups from './contents/groups.ts';
import * as jobs from './contents/jobs.ts';
import * as records from './contents/records.ts';
import * as retries from './contents/retries.ts';

export const CONTENTS: readonly Content[] = [definitions, groups, jobs, records, retries].flatMap((file) =>
  Object.values(file),
);

/** The parts that the fixtures of a release have. */
export const partsOf = <Part extends Pick<Content, 'since'>>(
  release: string,
  parts: readonly Part[],
): Part[] => parts.filter(({ since }) => since.localeCompare(release, 'en', { numeric: true }) <= 0);
