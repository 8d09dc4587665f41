// Stories in which a purge of earlier versions meets the store, a lost server and a computer that is offline.
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { safety } from '../../harness/safety.ts';
import { replay } from './shrink.ts';
import { parseStory } from './story.ts';

const STORIES = {
  'a purge reaches a keeper and the bucket, and spares a reverted and a kept content, also after a lost server':
    'ann sync path=Team; bob keep path=out; ann store_on bucket; ann write path=Team/a n=1; ann back_up; ann write path=Team/a n=2; ann write path=Team/a n=3 large; ann write path=Team/a n=4; ann restore name=a version=1; ann mv path=Team/a to=Team/b; ann purge_versions name=b keep=1; ann lose_server n=5; ann rewind back=7',
  'a purge reaches a directory store, and a folder that was offline':
    'ann sync path=Team; bob sync path=Team; ann store_on; ann write path=Team/a n=1; ann write path=Team/a n=2; bob logout; ann write path=Team/a n=3; ann purge_versions name=a keep=0; bob return',
};

for (const [title, story] of Object.entries(STORIES)) {
  test(title, async () => {
    const { violation, undecided, trace } = await replay(parseStory(story), {});
    safety.is(violation, null, `${violation?.message}\n${trace.join('\n')}`);
    assert.is(undecided, null);
    assert.match(trace.join('\n'), 'purge_versions: {');
  });
}

test.run();
