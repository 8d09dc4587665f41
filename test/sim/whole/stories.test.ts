// Short stories across features, each with a case that random seeds reach too rarely.
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { safety } from '../../harness/safety.ts';
import { replay } from './shrink.ts';
import { parseStory } from './story.ts';

const STORIES = {
  'a script without yes publishes no listed or waiting file, and takes no last copy away':
    'cat sync_project n=1; ann sync path=Team; ann write path=Team/a n=2; ann suspension name=a n=3; ann confirm_unattended; ann unsync_unattended; ann leave_unattended',
  'a link shows no hidden name and no deleted file, also of an item':
    'ann sync path=Team; ann write path=Team/d/a n=1; ann write_hidden path=Team/d/.env n=2; bob publish_item path=src/i/a n=3; bob publish_hidden path=src/i/.env n=4; ann link name=/; ann rm path=Team/d/a; ann rm path=Team/i/a; cat visit; cat link_hidden index=0; cat visit',
  'a second daemon in one directory frees no file out of the group, also in a pair that exists already':
    'ann sync path=Team; bob sync path=Team; ann write path=Team/a n=1; ann write path=Team/b n=2; ann second_daemon name=a; ann second_daemon name=a off; ann second_daemon name=b off pair',
  'a file keeps its extended attribute when a new version arrives':
    'ann sync path=Team; bob sync path=Team; ann write path=Team/a n=1; bob tag_and_receive name=a n=2',
  "the server's copy is not deleted while the only other holder is offline":
    'ann sync path=Team; ann store_on; ann write path=Team/a n=1; ann logout; bob delete_store_copy',
  'a rewind without the earlier content, a link to a hidden name and an unpublished file are each reported':
    'ann sync path=Team; ann edit_and_rewind n=1; ann link_then_hide name=rewound1 to=.hidden; ann save_and_unsync n=2',
  'a snapshot of the only folder survives an edit in place':
    'ann sync path=Team; ann write path=Team/a n=1; ann snapshot_and_edit label=s path=Team/a n=2',
  'files and an item that only a bucket has are served after its faults and a restart of the store':
    'ann sync path=Team; ann store_on bucket; ann bucket_fails count=6; ann write path=Team/a n=1; ann write path=Team/b n=2 large; bob publish_item path=src/i/a n=3; ann free name=a; ann store_restart; ann bucket_loses n=0',
  'a lost server with a bucket is restored with a move, a removal, and a file that was freed just before':
    'ann sync path=Team; ann store_on bucket; ann write path=Team/a n=1; ann back_up; ann mv path=Team/a to=Team/b; ann free name=b; cat be_removed; ann lose_server n=2 free',
  'a lost server with a directory store is restored with a move and a deletion':
    'ann sync path=Team; ann store_on; ann write path=Team/a n=1; ann write path=Team/c n=2; ann back_up; ann mv path=Team/a to=Team/b; ann rm path=Team/c; ann free name=b; ann lose_server n=3; ann back_up',
  "a removed file's copy counts after its upload was refused, and only until it is edited":
    'ann publish path=src/b n=1; cat get name=b to=dl/b; ann remove name=b; cat role reader; cat upload path=dl/b; cat write path=dl/b n=2 inPlace',
  'both versions of an item count when its directory has only gained a file':
    'bob publish_item path=src/i/a n=1; cat remove name=i; bob publish_item path=src/i/c n=2; ann restore name=i version=1',
  'a deleted file can be downloaded after another directory has taken the name of its own':
    'cat sync path=Team; cat write path=Team/e/m n=1; cat write path=Team/d/b n=2; cat remove_directory name=d; cat mv path=Team/e to=Team/d; ann get name=d/b to=dl/b version=1',
  'a copy is served when its disk returns, though a download of it was waiting on the same computer':
    'bob publish path=src/a n=1; bob unplug path=src; bob get name=a to=dl/a update; bob plug path=src',
  'a second copy on an unplugged disk counts again, though a new version has overwritten the first':
    'bob publish path=src/a n=1; bob get name=a to=dl/a force; bob unplug path=dl mountPoint; bob scrub name=a; bob publish path=src/a n=2',
  'a second copy on an unplugged disk counts again, though the first was edited as an earlier version':
    'bob publish path=dl/a n=1; bob get name=a to=src/a force; bob unplug path=dl mountPoint; bob publish path=src2/a n=2; bob write path=src/a n=3 inPlace',
  "a removed file's copy on an unplugged disk counts again, though its stand-in was overwritten":
    'bob publish path=src/a n=1; bob get name=a to=dl/a update; bob remove name=a; bob unplug path=dl; bob logout; bob return; bob publish path=src/a n=2',
  'an upload goes on counting after a folder has taken over its downloaded copy, and that is deleted':
    'bob publish path=src/a n=1; bob get name=a to=out/a force; bob keep path=out; bob unkeep; bob rm path=out/a',
  'a restored upload goes on counting after a folder has taken over its downloaded copy, and that is deleted':
    'bob publish path=src/a n=1; bob get name=a to=out/a force; bob remove name=a; bob restore name=a; bob keep path=out; bob unkeep; bob rm path=out/a',
  'an upload goes on counting after its copy under another name in a folder is deleted':
    'ann publish path=src/a n=1; ann keep path=dl; ann get name=a to=dl/x force; ann rm path=dl/x; ann rm path=dl/a',
  'an uploaded item goes on counting after a keeper has taken over its downloaded copy, and that is changed':
    'bob publish_item path=src/i/c n=1; bob mirror name=i to=out/i; bob keep path=out; bob rm path=out/i/c',
  "a keeper's own upload, which it leaves out of its folder, does not secure a snapshot":
    'cat keep path=Team room=1; cat publish path=src/a n=1; cat snapshot_and_edit label=s path=src/a n=2',
  'a keeper comes to rest after items were uploaded from directories that it was still scanning':
    'bob keep path=src; ann publish path=src/b n=1; bob publish_item path=src/d/c n=2; bob publish_item path=src/i/a n=3; bob publish_item path=src/e/a n=4; bob publish_item path=src/f/a n=5',
  "a resumed user's copy of an earlier version counts again":
    'ann publish path=src/a n=1; ann publish path=dl/a n=2 force; ann sync path=Team; ann wait; ann suspension name=a n=3; ann retirement name=a n=4 off; ann reinvitation name=a n=5',
  'a folder notices an edit in an item that it has taken over':
    'cat publish_item path=src/i/a n=1; cat sync path=src; cat write path=src/i/a n=2 inPlace',
  "a deleted file's copy that stop_share has left no longer counts when its disk is unplugged":
    'ann publish path=src/a n=1; ann remove name=a; ann publish path=src2/a n=2; ann publish path=dl/a n=3; cat get name=a to=dl/a; ann stop_share name=a; ann unplug path=src',
  'stop_share leaves a deleted file of the same name restorable':
    'ann publish path=dl/a n=1; ann publish path=src/a n=2; ann remove name=a; ann upload path=src/a; ann stop_share name=a',
  'a folder does not declare an earlier version that stop_share has withdrawn':
    'bob keep path=Team; bob unkeep; ann publish path=src/a n=1; bob publish path=dl/a n=2; bob get name=a to=src/a version=1 update; ann restore name=a; bob stop_share name=a',
  'a file that was moved onto a locked one counts until it is edited there':
    'ann sync path=src; cat sync path=src; ann write path=src/d/b n=3; ann write path=src/d/a n=4; bob lock name=d/a; cat mv path=src/d/b to=src/d/a; cat write path=src/d/a n=7 inPlace',
  "a watch's file no longer counts after an edit under a name that it cannot publish":
    'ann watch path=src; cat sync path=Team; cat write path=Team/b n=1; ann write path=src/a n=2; ann mv path=src/a to=src/b; ann write path=src/b n=3 inPlace',
  'a reinstalled watch publishes no private file, also after a download and beside a synced folder':
    'ann reinstall_watch n=1 fetch; bob sync path=Team; bob reinstall_watch n=2 retire',
  'no backup is written into a folder or a watch':
    'ann sync path=Team; bob watch path=src; ann back_up_into path=Team; bob back_up_into path=src',
  "a folder's archived version counts, though the upload with the same content is on an unplugged disk":
    'bob sync path=Team; bob publish path=src/a n=1; bob remove name=a; bob unplug path=src; bob logout; bob return',
  "a paused folder's archived version counts beside a later version that is on an unplugged disk":
    'bob sync path=Team; bob publish path=src/a n=1; bob remove name=a; bob pause_folder; bob publish path=dl/a n=2; bob remove name=a; bob unplug path=dl; bob logout; bob return',
  "an item's archived version is served after the restored copy beside it was edited":
    'cat publish_item path=src/d/c n=1; ann keep path=Team; cat publish_item path=src/d/c n=2; cat restore name=d version=1; ann write path=Team/d/c n=3; cat restore name=d version=2; bob store_on',
  'an earlier version counts again when a download finds it at its destination':
    'ann publish path=dl/a n=1; bob publish path=src/a n=2 force; ann be_removed; ann be_added; ann get name=a to=dl/a version=1 update',
  "an ended watch's file no longer counts after it is deleted under a name that was never published":
    'cat sync path=Team; ann watch path=Scan; ann write path=Scan/s n=1; cat snapshot label=s; cat rm path=Team/s; ann be_removed; ann mv path=Scan/s to=Scan/a; ann be_added; ann unwatch path=Scan; ann rm path=Scan/a',
  'a first sync publishes no renamed copy of a purged item, whichever release has purged it':
    'ann sync_purged_copy n=1 early; bob sync_purged_copy n=2',
};

for (const [title, story] of Object.entries(STORIES)) {
  test(title, async () => {
    const { violation, undecided, trace } = await replay(parseStory(story), {});
    safety.is(violation, null, `${violation?.message}\n${trace.join('\n')}`);
    assert.is(undecided, null);
  });
}

test.run();
