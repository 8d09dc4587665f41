// A tracker of an earlier release refuses a parameter that it does not know.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { PROTOCOL_SINCE } from '../../../../codec/versions.ts';
import { adaptParamsToVersion } from '../../../../daemon/network/trackers/older-trackers.ts';

const test = suite('the shape of a read');

test('only a tracker that knows by_mark is asked with it', () => {
  const params = { group_id: 'g', items: [] };
  const asked = (version) => adaptParamsToVersion('check_purged', { ...params, by_mark: true }, version);
  assert.equal(
    [asked(PROTOCOL_SINCE.pathDetails - 1), asked(PROTOCOL_SINCE.pathDetails)],
    [params, { ...params, by_mark: true }],
  );
});

test.run();
