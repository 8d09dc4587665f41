// Every kind of step. A new feature declares its steps in a file of this directory, and adds them here.

import { ATTRIBUTE_STEPS } from './attributes.ts';
import { BUCKET_STEPS } from './bucket.ts';
import { COMPUTER_STEPS } from './computers.ts';
import { DELETION_STEPS } from './deletions.ts';
import { DOWNLOAD_STEPS } from './downloads.ts';
import { DRIVE_STEPS } from './drive.ts';
import { FILE_STEPS } from './files.ts';
import { FOLDER_STEPS } from './folders.ts';
import { HISTORY_STEPS } from './history.ts';
import { LINK_STEPS } from './links.ts';
import { MEMBER_STEPS } from './members.ts';
import { MIRROR_STEPS } from './mirrors.ts';
import { PRIVACY_STEPS } from './privacy.ts';
import { SECOND_DAEMON_STEPS } from './second-daemon.ts';
import { SERVER_STEPS } from './server.ts';
import { SHARE_STEPS } from './shares.ts';
import type { StepKinds } from './step-kind.ts';
import { UNATTENDED_STEPS } from './unattended.ts';
import { VERSION_PURGE_STEPS } from './version-purges.ts';

export const STEPS: StepKinds = {
  ...ATTRIBUTE_STEPS,
  ...BUCKET_STEPS,
  ...COMPUTER_STEPS,
  ...DELETION_STEPS,
  ...DOWNLOAD_STEPS,
  ...DRIVE_STEPS,
  ...FILE_STEPS,
  ...FOLDER_STEPS,
  ...HISTORY_STEPS,
  ...LINK_STEPS,
  ...MEMBER_STEPS,
  ...MIRROR_STEPS,
  ...PRIVACY_STEPS,
  ...SECOND_DAEMON_STEPS,
  ...SERVER_STEPS,
  ...SHARE_STEPS,
  ...UNATTENDED_STEPS,
  ...VERSION_PURGE_STEPS,
};
