import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  decideProvisioning,
  type ProvisioningDecision,
  type ProvisioningFacts,
} from '../../../../daemon/folder/core/arrival.ts';

const test = suite('arrival');

const USUAL: ProvisioningFacts = {
  isStore: false,
  isTeam: true,
  folder: 'none',
  isPreapproved: true,
  isAccepted: false,
  sizeBytes: 100,
  askAboveBytes: 100,
  roomBytes: 100,
};

const CASES: readonly (Partial<ProvisioningFacts> & { expect: ProvisioningDecision })[] = [
  { expect: 'place' },
  { isTeam: false, expect: 'leave' },
  { isTeam: false, isAccepted: true, expect: 'leave' },
  { isPreapproved: false, expect: 'stranger' },
  { isPreapproved: false, sizeBytes: 0, askAboveBytes: null, expect: 'stranger' },
  { isPreapproved: false, sizeBytes: 101, expect: 'stranger' },
  { askAboveBytes: 99, expect: 'size' },
  { roomBytes: 99, expect: 'room' },
  { sizeBytes: 101, expect: 'room' },
  { sizeBytes: 101, askAboveBytes: null, roomBytes: null, expect: 'place' },
  { isAccepted: true, isPreapproved: false, sizeBytes: 101, expect: 'place' },
  { folder: 'own', expect: 'leave' },
  { folder: 'own', isAccepted: true, expect: 'leave' },
  { folder: 'own', isPreapproved: false, expect: 'leave' },
  { folder: 'arrived', expect: 'leave' },
  { folder: 'elsewhere', expect: 'leave' },
  { folder: 'moved', expect: 'follow' },
  { isStore: true, isPreapproved: false, sizeBytes: 101, expect: 'place' },
  { isStore: true, folder: 'own', expect: 'leave' },
  { isStore: true, folder: 'arrived', expect: 'leave' },
  { isStore: true, folder: 'elsewhere', expect: 'place' },
  { isStore: true, folder: 'moved', expect: 'follow' },
];

for (const { expect, ...facts } of CASES)
  test(`${JSON.stringify(facts)}: ${expect}`, () => assert.is(decideProvisioning({ ...USUAL, ...facts }), expect));

test.run();
