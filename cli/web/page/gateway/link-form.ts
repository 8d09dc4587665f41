// The script of an upload link's page. The form works without it; with it, each file shows its progress.
import { put } from '../transfers/put.ts';

const form = document.querySelector('form')!;
const element = <K extends keyof HTMLElementTagNameMap>(tag: K, fields: Partial<HTMLElementTagNameMap[K]> = {}) =>
  Object.assign(document.createElement(tag), fields);

form.addEventListener('submit', async (event) => {
  event.preventDefault();
  const files = [...form.querySelector('input')!.files!];
  const button = form.querySelector('button')!;
  form.reset();
  button.disabled = true;
  document.getElementById('room')?.remove();
  for (const file of files) {
    const bar = element('progress', { max: file.size || 1, value: 0, ariaLabel: `Sending ${file.name}` });
    const row = element('li');
    row.append(element('span', { textContent: file.name }), bar);
    document.getElementById('sent')!.append(row);
    const answer = await put(
      `${form.dataset.put}/${encodeURIComponent(file.name)}`,
      file,
      (sent) => (bar.value = sent),
    );
    const problem =
      answer === null
        ? 'The connection broke. Send it again.'
        : answer.text.startsWith('<')
          ? 'It was refused.'
          : answer.text;
    const outcome =
      answer?.status === 201
        ? { className: 'quiet', textContent: 'has arrived' }
        : { className: 'problem', textContent: problem };
    bar.replaceWith(element('span', outcome));
  }
  button.disabled = false;
});
