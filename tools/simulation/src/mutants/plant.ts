// Loaded with `node --import` before all other modules, which then load through mutant-hooks.ts.

import module from 'node:module';
import { loadSync } from './mutant-hooks.ts';

// The hooks of `register` run in another thread, which adds seconds to each mutant. Node 20 has no others.
const { registerHooks } = module as { registerHooks?: (hooks: { load: typeof loadSync }) => void };
if (registerHooks === undefined) module.register('./mutant-hooks.js', import.meta.url);
else registerHooks({ load: loadSync });
