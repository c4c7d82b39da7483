// All parts of the fixtures.
import type { Content } from './content.ts';
import * as definitions from './contents/definitions.ts';
import * as groups from './contents/groups.ts';
import * as jobs from './contents/jobs.ts';
import * as records from './contents/records.ts';

export const CONTENTS: readonly Content[] = [definitions, groups, jobs, records].flatMap((file) =>
  Object.values(file),
);

/** The parts that the fixtures of a release have. */
export const contentsOf = (release: string): readonly Content[] =>
  CONTENTS.filter(({ since }) => since.localeCompare(release, 'en', { numeric: true }) <= 0);
