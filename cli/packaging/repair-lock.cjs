// Keeps `"gypfile": false` in the lock entry of better-sqlite3. npm drops that field whenever it writes the lock file,
// so its `dependencies` and `prepare` scripts, which follow an install, both run this file.
//
// The package has prebuilt binaries and declares the field, but `npm ci` reads only the lock entry. Without the field,
// an npm that ignores `allowScripts`, such as 10.9 or 11.13, runs node-gyp, which needs Python and make.
'use strict';

const { existsSync, readFileSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');

const LOCK = join(__dirname, '..', '..', 'package-lock.json');

if (existsSync(LOCK)) {
  const lock = JSON.parse(readFileSync(LOCK, 'utf8'));
  const entry = lock.packages['node_modules/better-sqlite3'];
  if (entry && entry.gypfile !== false) {
    entry.gypfile = false;
    writeFileSync(LOCK, `${JSON.stringify(lock, null, 2)}\n`);
  }
}
