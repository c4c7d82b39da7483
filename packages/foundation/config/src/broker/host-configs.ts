// Settings for a host with several brokers, and the node IDs and directories that follow from them.

import { int, string } from '../descriptor.ts';

export const MAX_HOST_BROKERS = 256;

export const hostSpecs = {
  'host.id': string('', {
    own: true,
    derivedDefault: 'empty, or `host-<node.id>` if host.brokers is not 1',
    doc: 'The name of the machine, if it runs several brokers. Brokers with the same value never hold two replicas of a partition, count as one witness of a failure, and are checked together by `tidemark cluster can-restart`. If empty, the broker counts as a host of its own.',
  }),
  'host.brokers': int(1, {
    max: MAX_HOST_BROKERS,
    own: true,
    doc: 'The number of broker processes that `tidemark server` runs with this configuration. 0: one for each core that has 1 GiB of memory, but not fewer than have data in log.dirs. Only the first one can be a controller.',
  }),
  'host.node.id.step': int(1000, {
    min: 1,
    max: 1_000_000,
    own: true,
    doc: 'With host.brokers, the distance between the node IDs of a host. It must be above every node.id that is configured in the cluster. Do not change it once the host has data.',
  }),
  'host.port.step': int(10, {
    min: 1,
    max: 65_535,
    own: true,
    doc: 'With host.brokers, the distance between the ports of one broker and those of the next, in listeners and advertised.listeners.',
  }),
};
