// Describes whether the server stores a group.

import type { GroupStoreStatus, StoreProblem } from '../../codec/tracker/store-api.ts';
import { describeStoreProblem } from './store-problems.ts';

export function storedSentence(groupId: string, stored: GroupStoreStatus, problem?: StoreProblem): string {
  if (problem) return `Storing is turned on for ${groupId}. ${describeStoreProblem(problem).text}`;
  if (stored === 'on') return `The server stores ${groupId}.`;
  if (stored === 'off') return `The server does not store ${groupId}: its owner has turned that off.`;
  return `The server does not store ${groupId} yet. Its operator can change that; mt server status says how.`;
}
