// A LibreOffice that has one document open, and saves it on request. A Basic macro in its own profile does the typing.
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { openFiles } from '../../codec/system/files/folders.ts';
import { until } from './until.ts';

export const NO_OFFICE = spawnSync('soffice', ['--version']).status === 0 ? null : 'LibreOffice is not installed';

const LIBRARY = 'xmlns:library="http://openoffice.org/2000/library"';

export class LibreOffice implements Disposable {
  readonly #document: string;
  readonly #request: string;
  #pid: number | null;

  /** @param profile a directory that does not exist yet. */
  constructor(document: string, profile: string) {
    this.#document = document;
    this.#request = join(profile, 'save');
    const macro = `Sub Main
      doc = StarDesktop.loadComponentFromURL("${pathToFileURL(document)}", "_blank", 0, Array())
      Do
        If FileExists("${this.#request}") Then
          doc.Text.End.String = " saved"
          doc.store()
          Kill "${this.#request}"
        End If
        Wait 50
      Loop
    End Sub`;
    const files = {
      'registrymodifications.xcu': `<oor:items xmlns:oor="http://openoffice.org/2001/registry"><item oor:path="/org.openoffice.Setup/Office"><prop oor:name="ooSetupInstCompleted"><value>true</value></prop></item></oor:items>`,
      'basic/script.xlc': `<library:libraries ${LIBRARY}><library:library library:name="Standard" library:link="false"/></library:libraries>`,
      'basic/Standard/script.xlb': `<library:library ${LIBRARY} library:name="Standard"><library:element library:name="Test"/></library:library>`,
      'basic/Standard/Test.xba': `<script:module xmlns:script="http://openoffice.org/2000/script" script:name="Test" script:language="StarBasic">${macro}</script:module>`,
    };
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(profile, 'user', name)), { recursive: true });
      writeFileSync(join(profile, 'user', name), `<?xml version="1.0" encoding="UTF-8"?>${text}`);
    }
    const flags = [`-env:UserInstallation=${pathToFileURL(profile)}`, '--headless', '--norestore'];
    this.#pid = spawn('soffice', [...flags, 'macro:///Standard.Test.Main'], { detached: true, stdio: 'ignore' }).pid!;
  }

  /** Appends " saved" to the text, and saves it. */
  async save(): Promise<void> {
    writeFileSync(this.#request, '');
    await until('LibreOffice has saved', () => !existsSync(this.#request), { everyMs: 5 });
  }

  /** As a crash. It returns once no process has the document open. */
  async kill(): Promise<void> {
    this[Symbol.dispose]();
    const file = statSync(this.#document, { bigint: true });
    await until('LibreOffice has ended', () => !openFiles()?.find(file));
  }

  [Symbol.dispose](): void {
    if (this.#pid !== null) process.kill(-this.#pid, 'SIGKILL');
    this.#pid = null;
  }
}
