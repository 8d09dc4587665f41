// Preloaded into a test file: resolves relative imports of `.ts` files without the disk. Node would look up the real
// path and the package.json of each import, which is a third of the time that loading the sources takes.
'use strict';
const { registerHooks } = require('node:module');

registerHooks({
  resolve(specifier, context, nextResolve) {
    if (!specifier.startsWith('.') || !specifier.endsWith('.ts')) return nextResolve(specifier, context);
    return { url: new URL(specifier, context.parentURL).href, format: 'module-typescript', shortCircuit: true };
  },
});
