// Shows the maker of an upload link what has arrived through it, until that is dismissed.

import type { JSX } from 'preact';
import type { Delivery } from '../../../codec/tracker/activity-rpc.ts';
import { describeSenders } from '../../render/links.ts';
import { plural } from '../../render/numbers.ts';
import { useDismissed } from '../state/dismissed.ts';
import { useQuery } from '../state/live.tsx';
import { groupName } from '../state/names.ts';
import { isGuest } from '../state/operator.ts';
import { groups } from '../state/page-state.ts';
import { Banner, DismissButton } from '../widgets/banners.tsx';
import { Icon } from '../widgets/icons.tsx';
import { formatWhen } from '../widgets/when.ts';
import { directoryHref } from './entry-anchor.tsx';

const REFRESH_MS = 15_000;
/** Earlier deliveries are shown once these are dismissed. */
const SHOWN_MAX = 5;

export function DeliveriesBanner(): JSX.Element | null {
  const mayHaveLinks = groups.value?.length && !isGuest.value;
  const { data } = useQuery('list_deliveries', mayHaveLinks ? {} : null, REFRESH_MS);
  const [dismissed, setDismissed] = useDismissed('deliveries');
  const all = data?.deliveries ?? [];
  const due = all.filter((delivery) => !dismissed.includes(keyOf(delivery)));
  if (due.length === 0) return null;

  const shown = due.slice(0, SHOWN_MAX);
  const later = due.slice(SHOWN_MAX);
  const dismiss = (): void => setDismissed(all.filter((delivery) => !later.includes(delivery)).map(keyOf));
  return (
    <Banner class="additions" urgency="info" summary={sentenceOf(due[0]!)} count={due.length}>
      <Icon name="download" />
      <ul>
        {shown.map((delivery) => (
          <li key={keyOf(delivery)}>
            {sentenceOf(delivery)}{' '}
            <a href={directoryHref(delivery.group_id, delivery.path)} aria-label={`Open ${placeOf(delivery)}`}>
              Open
            </a>
          </li>
        ))}
      </ul>
      <DismissButton onClick={dismiss} />
    </Banner>
  );
}

/** The key has the count, so that a delivery is shown again if it grows after it was dismissed. */
function keyOf({ group_id, since, files }: Delivery): string {
  return `${group_id}/${since}/${files}`;
}

function sentenceOf(delivery: Delivery): string {
  const { files, at, visitor_names = [] } = delivery;
  return `${plural(files, 'file')} arrived through your upload link in ${placeOf(delivery)}, ${formatWhen(at)}.${describeSenders(visitor_names)}`;
}

function placeOf({ group_id, path }: Delivery): string {
  return path === '' ? groupName(group_id) : `${groupName(group_id)}/${path}`;
}
