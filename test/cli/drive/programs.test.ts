import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isIndexer, Programs } from '../../../cli/drive/programs.ts';

test('indexers and thumbnailers are known by the 15 bytes that the kernel keeps of their names', () => {
  const crawlers = ['tracker-extract-3', 'localsearch-3', 'baloo_file_extractor', 'tumblerd', 'gdk-pixbuf-thumbnailer'];
  const names = [...crawlers, 'totem-video-thumbnailer', 'ffmpegthumbnailer', 'gthumb', 'mt-trackerd', 'ffmpeg', ''];
  assert.equal(
    names.filter((name) => !isIndexer(name.slice(0, 15))),
    ['gthumb', 'mt-trackerd', 'ffmpeg', ''],
  );
});

test('a program is reported once, if it reads a gigabyte from over 200 files in a minute', () => {
  const reported: string[] = [];
  const programs = new Programs({ programOf: String, commandLineOf: () => null }, (program) => reported.push(program));
  for (const [program, { files, size, pauseMs }] of Object.entries({
    player: { files: 200, size: 1e8, pauseMs: 1 },
    compiler: { files: 900, size: 1e6, pauseMs: 1 },
    slideshow: { files: 900, size: 1e7, pauseMs: 1_000 },
    backup: { files: 900, size: 1e7, pauseMs: 200 },
  })) {
    for (let nodeId = 0; nodeId < files; nodeId++) programs.onRead(program, { nodeId, size }, nodeId * pauseMs);
  }
  assert.equal(reported, ['backup']);
});

test.run();
