// The table of Kafka's second names for some settings. `kafka-aliases.ts` applies them.

import { int, long, string } from '../descriptor.ts';
import { NO_LIMIT } from '../no-limit.ts';

export const aliasSpecs = {
  'broker.id': int(1, { min: -1, derivedDefault: 'node.id', doc: 'Another name for node.id.' }),
  'log.dir': string('', { derivedDefault: 'log.dirs', doc: 'The directory to use if log.dirs is not set.' }),
  'log.retention.minutes': int(10_080, {
    min: -1,
    derivedDefault: 'log.retention.ms',
    doc: 'The retention time in minutes if log.retention.ms is not set. -1 keeps records forever.',
  }),
  'log.retention.hours': int(168, {
    min: -1,
    derivedDefault: 'log.retention.ms',
    doc: 'The retention time in hours if neither log.retention.ms nor log.retention.minutes is set. -1 keeps records forever.',
  }),
  'log.flush.scheduler.interval.ms': long(NO_LIMIT, {
    min: 1,
    unit: 'ms',
    doc: 'The value of log.flush.interval.ms if that is not set.',
  }),
  'log.roll.hours': int(168, {
    min: 1,
    derivedDefault: 'log.roll.ms',
    doc: 'The maximum age of the active segment in hours if log.roll.ms is not set.',
  }),
};
