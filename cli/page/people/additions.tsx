// Shows who has added the user to which group, until it is dismissed.
import { announcementsOf } from '../../render/people.ts';
import { useDismissed } from '../state/dismissed.ts';
import { groupName } from '../state/names.ts';
import { currentRoute, groups, hrefTo } from '../state/page-state.ts';
import { Banner, DismissButton } from '../widgets/banners.tsx';
import { Icon } from '../widgets/icons.tsx';

export function AdditionsBanner() {
  const [dismissed, setDismissed] = useDismissed('additions');
  const all = announcementsOf(groups.value ?? []);
  const due = all.filter(({ key }) => !dismissed.includes(key));
  if (due.length === 0) return null;

  const dismiss = () => setDismissed(all.map(({ key }) => key));
  return (
    <Banner class="additions" urgency="info" summary={due[0]!.text} count={due.length}>
      <Icon name="group" />
      <ul>
        {due.map(({ key, groupId, text }) => (
          <li key={key}>
            {text}{' '}
            {currentRoute.value[1] !== groupId && (
              <a href={hrefTo('group', groupId)} aria-label={`Open ${groupName(groupId)}`}>
                Open
              </a>
            )}
          </li>
        ))}
      </ul>
      <DismissButton onClick={dismiss} />
    </Banner>
  );
}
