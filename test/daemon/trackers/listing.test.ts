// A tracker of an earlier release refuses a parameter that it does not know.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DETAILS_PROTOCOL } from '../../../codec/tracker/path-rpc.ts';
import { withShape } from '../../../daemon/trackers/listing.ts';

const test = suite('the shape of a read');

test('only a tracker that knows by_mark is asked with it', () => {
  const params = { group_id: 'g', items: [] };
  const asked = (version) => withShape('check_purged', { ...params, by_mark: true }, version);
  assert.equal([asked(DETAILS_PROTOCOL - 1), asked(DETAILS_PROTOCOL)], [params, { ...params, by_mark: true }]);
});

test.run();
