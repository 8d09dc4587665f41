// Runs before the build and the demo, and names a missing prerequisite in one sentence. Plain CommonJS, because an old
// Node cannot load TypeScript.
'use strict';

const { existsSync } = require('node:fs');
const { join } = require('node:path');
const { engines } = require('../../package.json');

const NODE_MIN = engines.node.replace('>=', '');

const isNodeTooOld = process.versions.node.localeCompare(NODE_MIN, 'en', { numeric: true }) < 0;
const hasBuildTools = existsSync(join(__dirname, '..', '..', 'node_modules', 'esbuild'));

if (require.main === module) {
  // In this order, because on most systems `npm ci` also installs Node.
  if (!hasBuildTools) fail('The dependencies are not installed: run "npm ci" first.');
  if (isNodeTooOld)
    fail(`This is Node ${process.versions.node}: install Node ${NODE_MIN} or newer, and run "npm ci" again.`);
}

function fail(sentence) {
  console.error(sentence);
  process.exit(1);
}

module.exports = { hasBuildTools, isNodeTooOld };
