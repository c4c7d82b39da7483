// Loaded into the nodes of a soak test. Collects the garbage before each scrape, so that the metrics show the memory that is still in use.
import { subscribe } from 'node:diagnostics_channel';

subscribe('http.server.request.start', () => globalThis.gc());
