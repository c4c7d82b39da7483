// Loaded with `node --import` before all other modules, which then load through mutant-hooks.ts.

import { register } from 'node:module';

register('./mutant-hooks.js', import.meta.url);
