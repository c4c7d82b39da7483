// `node --import` of this file lets the tests run from their sources.
import module from 'node:module';

process.setSourceMapsEnabled(true);
// Node 26 deprecates `register`, and Node 20 lacks its successor.
if (parseInt(process.versions.node) >= 26) module.registerHooks(await import('./typescript-hooks.js'));
else module.register('./typescript-hooks.js', import.meta.url);

// Mocha would otherwise try `require` first. That bypasses the hooks, runs a file unchanged if it happens to
// be valid JavaScript, and hides the error of a failed import.
Object.defineProperty(process.features, 'require_module', { value: false });
