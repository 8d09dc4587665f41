// The script of the frame that shows an office file (office.tsx). The build puts it into office.html, whose policy
// allows only this script.
import { render } from 'preact';
import { useState } from 'preact/hooks';
import { plural } from '../../../render/numbers.ts';
import { type FrameMessage, type OfficeFile, OfficeRefusal, unpackOffice } from '../formats/office-zip.ts';
import { Table } from '../formats/table.tsx';
import { readWorkbook, type Sheet } from '../formats/workbook.ts';
import { showDocument } from './docx.ts';

const postToPage = (message: FrameMessage) => parent.postMessage(message, '*');

addEventListener('message', ({ source, data }: MessageEvent<OfficeFile>) => {
  if (source !== parent) return;
  show(data).then(
    () => postToPage('shown'),
    (error) => postToPage(error instanceof OfficeRefusal ? error.reason : 'failed'),
  );
});
addEventListener('keydown', ({ key }) => key === 'Escape' && postToPage('escape'));
postToPage('ready');

async function show(file: OfficeFile): Promise<void> {
  const parts = unpackOffice(file);
  const top = document.body.appendChild(document.createElement('div'));
  render(
    file.kind === 'docx' ? <Remarks {...(await showDocument(parts))} /> : <Workbook sheets={readWorkbook(parts)} />,
    top,
  );
}

function Remarks({ remarks, missing = [] }: { remarks: readonly string[]; missing?: readonly string[] }) {
  const paragraphsOf = (texts: readonly string[]) => texts.map((text, at) => <p key={at}>{text}</p>);
  return (
    <div class="remarks" role="status">
      {paragraphsOf(remarks)}
      {missing.length > 0 && (
        <details>
          <summary>
            Text is missing from {plural(missing.length, 'paragraph')}. Download the file to see it in place.
          </summary>
          {paragraphsOf(missing)}
        </details>
      )}
    </div>
  );
}

function Workbook({ sheets }: { sheets: readonly Sheet[] }) {
  const [at, setAt] = useState(0);
  const { name, rows, remarks } = sheets[at]!;
  return (
    <main class="workbook">
      <Remarks remarks={remarks} />
      <Table key={at} rows={rows} label={name} />
      <nav aria-label="Sheets">
        {sheets.map((tab, index) => (
          <button key={index} type="button" aria-pressed={index === at} onClick={() => setAt(index)}>
            {tab.name}
          </button>
        ))}
        <span>Without colours and fonts</span>
      </nav>
    </main>
  );
}
