import { resolve } from 'node:path';
import fc from 'fast-check';

// Tests do not use the internet. With this variable, each Node process that they start first loads all
// certificates, which takes about 80 ms.
delete process.env['NODE_EXTRA_CA_CERTS'];

// Tests start Python hundreds of times. Some images forbid it to keep compiled modules, which triples the
// cost of a start.
delete process.env['PYTHONDONTWRITEBYTECODE'];
process.env['PYTHONPYCACHEPREFIX'] = resolve('node_modules/.cache/tidemark-python');

// Fails the test run on unhandled promise rejections.
process.on('unhandledRejection', (reason) => {
  throw reason instanceof Error ? reason : new Error(String(reason));
});

// By default, fast-check generates about ten elements at most, even if a test asks for `maxLength: 120`.
// Property tests would then never see the long sequences of events that they were written for.
// The seed is fixed, so that a commit passes or fails in every run. PROPERTY_SEED chooses other cases.
fc.configureGlobal({
  defaultSizeToMaxWhenMaxSpecified: true,
  seed: Number(process.env['PROPERTY_SEED'] ?? 1),
});
