// The browser's login at a gateway. The cookie is out of the page's reach, so the gateway is asked who is logged in.
import type { PageSession } from '../../../../codec/control/page-api.ts';
import { AnswerError, ask, request } from '../api/server.ts';
import {
  downloads,
  gatewaySession,
  groups,
  groupsProblem,
  keepFresh,
  setIfNew,
  trouble,
  userId,
} from '../state/store.ts';
import { tellFailed } from '../widgets/notices.tsx';

const SESSION_MS = 1_000;
const GROUPS_MS = 5_000;

export async function refreshSession(): Promise<void> {
  try {
    const session = await request<PageSession>('GET', '/session');
    for (const { state, reason } of session.downloads) if (state === 'failed') tellFailed(reason!);
    setIfNew(downloads, session.downloads);
    setIfNew(gatewaySession, { ...session, downloads: [] });
    trouble.value = null;
  } catch (error) {
    if (error instanceof AnswerError) trouble.value = error;
  }
}

async function refreshGroups(): Promise<void> {
  if (userId.value === null) return setIfNew(groups, null);
  try {
    setIfNew(groups, (await ask('list_groups', {})).groups);
    groupsProblem.value = null;
  } catch (error) {
    if (error instanceof AnswerError) groupsProblem.value = error;
  }
}

export function startSession(): void {
  // Nothing changes for somebody who is not logged in.
  keepFresh(async () => (gatewaySession.value?.user_id === null ? undefined : refreshSession()), SESSION_MS);
  keepFresh(refreshGroups, GROUPS_MS);
  userId.subscribe(() => void refreshGroups());
}
