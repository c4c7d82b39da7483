// Loaded into the nodes of a test. Collects the garbage before each scrape, so that the metrics show the
// memory that is still in use. The collection runs in steps, as V8's own do. `gc()` can stop a node with a
// large heap for so long that it gets fenced.
import { EventEmitter } from 'node:events';
import { Server } from 'node:http';
import { measureMemory } from 'node:vm';

Server.prototype.emit = function (event, ...args) {
  const emit = () => EventEmitter.prototype.emit.call(this, event, ...args);
  if (event !== 'request' || args[0].url !== '/metrics') return emit();
  void measureMemory({ execution: 'eager' }).then(emit);
  return true;
};
