// Runs a CommonJS bundle with a V8 code cache that has the functions that an earlier run compiled. Node's own compile
// cache has only a file's top level, and compiling the rest again takes a fifth of a short command.
'use strict';

var fs = require('fs');
var Module = require('module');
var path = require('path');
var vm = require('vm');
var zlib = require('zlib');

/** A cache file is V8's data, then its CRC-32. V8 checks only the header, and crashes on damage behind it. */
var CHECKSUM_SIZE = 4;

/**
 * @param {string} file the bundle.
 * @param {string | null} saveEvent the event of `process` on which a missing cache is saved.
 * @returns {object} the bundle's exports.
 */
module.exports = function runCached(file, saveEvent) {
  // Node applies source maps only to files that it loads itself.
  if (process.sourceMapsEnabled) return require(file);
  Module.enableCompileCache();
  var directory = Module.getCompileCacheDir();
  var fd = fs.openSync(file, 'r');
  var stats = fs.fstatSync(fd);
  var source = fs.readFileSync(fd, 'utf8');
  fs.closeSync(fd);
  // V8 compares only the length of the source, so the name must identify the build.
  var name = prefixOf(file) + [stats.dev, stats.ino, stats.size, stats.ctimeMs].join('-');
  var cachedData = directory ? readOwn(path.join(directory, name)) : undefined;
  var wrapped = '(function (exports, require, module, __filename, __dirname) {\n' + source + '\n})';
  var script = new vm.Script(wrapped, { filename: file, lineOffset: -1, cachedData: cachedData });
  if (directory && saveEvent && (!cachedData || script.cachedDataRejected)) {
    process.once(saveEvent, function onSaveEvent() {
      save(directory, prefixOf(file), name, script);
    });
  }
  var bundle = { exports: {} };
  script.runInThisContext()(bundle.exports, Module.createRequire(file), bundle, file, path.dirname(file));
  return bundle.exports;
};

/** Hashes the bundle's path (FNV-1a), so that programs and installations do not evict each other's caches. */
function prefixOf(file) {
  var hash = 0x811c9dc5;
  var index;
  for (index = 0; index < file.length; index++) hash = Math.imul(hash ^ file.charCodeAt(index), 0x01000193);
  return 'bundle-' + (hash >>> 0) + '-';
}

/** Reads the cache, unless another user could have written it: it is code, and is stored in the temporary directory. */
function readOwn(file) {
  var fd;
  try {
    fd = fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK);
    var stats = fs.fstatSync(fd);
    var isPrivate = !process.getuid || (stats.uid === process.getuid() && (stats.mode & 0o077) === 0);
    return isPrivate &&
      stats.isFile() &&
      stats.nlink === 1 &&
      stats.size > CHECKSUM_SIZE &&
      !isShared(path.dirname(file))
      ? verified(fs.readFileSync(fd))
      : undefined;
  } catch (_) {
    return undefined;
  } finally {
    if (fd !== undefined) fs.closeSync(fd);
  }
}

/** Returns V8's data, or undefined if the file is damaged. */
function verified(content) {
  var data = content.subarray(0, -CHECKSUM_SIZE);
  return checksumOf(data).equals(content.subarray(-CHECKSUM_SIZE)) ? data : undefined;
}

function checksumOf(data) {
  var checksum = Buffer.alloc(CHECKSUM_SIZE);
  checksum.writeUInt32LE(zlib.crc32(data));
  return checksum;
}

/** Reports whether another user could move a file into the directory. */
function isShared(directory) {
  var stats = fs.lstatSync(directory);
  return (
    Boolean(process.getuid) && (stats.uid !== process.getuid() || (stats.mode & 0o002) !== 0 || !stats.isDirectory())
  );
}

/** Replaces the bundle's earlier caches, unfinished ones included. A failure only costs time. */
function save(directory, prefix, name, script) {
  var unfinished = path.join(directory, name + '.' + process.pid);
  try {
    if (isShared(directory)) return;
    fs.readdirSync(directory).forEach(function removeOld(other) {
      if (other.startsWith(prefix) && other !== name) fs.rmSync(path.join(directory, other), { force: true });
    });
    var data = script.createCachedData();
    fs.writeFileSync(unfinished, Buffer.concat([data, checksumOf(data)]), { flag: 'wx', mode: 0o600 });
    fs.renameSync(unfinished, path.join(directory, name));
  } catch (_) {
    // The next run tries again.
  }
}
