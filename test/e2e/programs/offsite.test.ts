// A team loses every computer, with the system's restic and a directory. offsite-s3.test.ts has the same story with a
// bucket.
import { suite } from 'uvu';
import { findTool } from '../../../codec/system/base/tools.ts';
import { whyNo } from '../../harness/gateway.ts';
import { netnsRefusal } from '../../harness/netns.ts';
import { withSite } from '../../harness/offsite.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { totalLoss } from './offsite-stories.ts';

const test = suite('an off-site copy');

testOrSkip(
  test,
  'the recovery file brings everything back, and nothing private',
  netnsRefusal() ?? whyNo('restic', 'curl'),
  () => withSite(findTool('restic')!, (site) => totalLoss(site, [site.path('bucket')])),
);

test.run();
