// The manual's search. Its results stand in place of the article while the field has a query.
import { searchTopics } from '../../../codec/text/manual-search.ts';
import {
  MANUAL_INDEX_FILE,
  type ManualIndex,
  placeOf,
  type TopicMatch,
  topicHref,
} from '../../../codec/text/manual-topics.ts';

const RESULTS_MAX = 30;

const field = document.querySelector<HTMLInputElement>('#search')!;
const article = document.querySelector('article')!;
const results = document.querySelector<HTMLElement>('#results')!;
const status = results.querySelector('p')!;
const list = results.querySelector('ul')!;

/** Requested for the first query, and again after a failure. */
let index: Promise<ManualIndex> | null = null;

field.addEventListener('input', search);
field.addEventListener('keydown', async ({ key }) => {
  if (key !== 'Enter') return;
  await search();
  if (!results.hidden) list.querySelector('a')?.click();
});
// A link to a heading of this page loads nothing, so the article must be visible before the browser scrolls.
document.addEventListener('click', (event) => {
  const isNewTab = event.ctrlKey || event.metaKey || event.shiftKey;
  if (isNewTab || !(event.target as Element).closest('a')) return;
  // Back returns to this entry of the history, and to its search.
  history.replaceState(results.hidden ? null : { query: field.value, scrollY }, '');
  field.value = '';
  showResults(false);
});
addEventListener('popstate', restoreSearch);
// What was typed while the page loaded stays.
addEventListener('pageshow', () => history.state && restoreSearch());

const navigation = document.querySelector('nav')!;
const current = navigation.querySelector<HTMLElement>('[aria-current]');
if (current) navigation.scrollTop = current.offsetTop - navigation.clientHeight / 3;

async function restoreSearch(): Promise<void> {
  const saved: { query: string; scrollY: number } | null = history.state;
  field.value = saved?.query ?? '';
  if (!saved) return showResults(false);
  await search();
  scrollTo(0, saved.scrollY);
}

async function search(): Promise<void> {
  index ??= fetch(`/${MANUAL_INDEX_FILE}`).then((response) => (response.ok ? response.json() : Promise.reject()));
  const loaded = await index.catch(() => null);
  if (loaded === null) index = null;

  // The field may have changed during the request.
  const query = field.value.trim();
  const matches = loaded ? searchTopics(loaded, query) : [];
  status.textContent = loaded ? summaryOf(matches.length, query) : 'The search could not be loaded. Try again.';
  list.replaceChildren(...matches.slice(0, RESULTS_MAX).map(itemOf));
  showResults(query !== '');
  if (query !== '') scrollTo(0, 0);
}

function showResults(isShown: boolean): void {
  results.hidden = !isShown;
  article.hidden = isShown;
}

function summaryOf(count: number, query: string): string {
  if (count > RESULTS_MAX) return `The first ${RESULTS_MAX} of ${count} topics about “${query}”`;
  return `${count || 'No'} ${count === 1 ? 'topic' : 'topics'} about “${query}”`;
}

function itemOf({ page, topic }: TopicMatch): HTMLElement {
  const link = Object.assign(document.createElement('a'), { href: topicHref(topic.id), textContent: topic.title });
  const item = document.createElement('li');
  item.append(link, Object.assign(document.createElement('span'), { textContent: placeOf({ page, topic }) }));
  return item;
}
