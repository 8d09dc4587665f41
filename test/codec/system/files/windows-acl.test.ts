import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { sddlAllowsEveryone } from '../../../../codec/system/files/windows-acl.ts';

const test = suite('rights on Windows');

test('a file is open when a group of all users is allowed something', () => {
  const open = [
    'cluster.key\r\nD:AI(A;ID;FA;;;BA)(A;ID;FA;;;SY)(A;ID;0x1200a9;;;BU)\r\n',
    'D:(A;;FA;;;WD)',
    'D:AI(A;OICIID;0x1301bf;;;AU)',
  ];
  const closed = [
    'cluster.key\r\nD:PAI(A;;FA;;;SY)(A;;FA;;;S-1-5-21-1-2-3-1001)\r\n',
    'D:(D;;FA;;;WD)(A;;FA;;;SY)',
    'D:(A;OICIIO;GA;;;BU)(A;;FA;;;BA)',
    '',
  ];
  for (const rights of open) assert.ok(sddlAllowsEveryone(rights), rights);
  for (const rights of closed) assert.not(sddlAllowsEveryone(rights), rights);
});

test.run();
