// The fixed ignore rules hold under every spelling that some file system treats as equal, whatever other rules say
// (SECURITY.md).
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { IgnoreRules } from '../../../../daemon/folder/rules/ignore.ts';

const test = suite('fixed ignore rules');

for (const mode of ['two-way', 'receive'] as const) {
  const rules = new IgnoreRules({ mode, isTeam: true, group: ['!*'], local: ['!.git'], nested: [], isDeep: true });

  test(`${mode}: no spelling of a fixed name arrives`, () => {
    const spellings = {
      '.git': ['.git', '.GIT', '.git.', '.git ', 'GIT~1', '.git::$INDEX_ALLOCATION', '.g\u200cit'],
      '.mt-kept': ['.mt-kept', '.MT-Kept', 'MT-KEP~1'],
      '.mt-old': ['.mt-old', '.MT-Old', 'MT-OLD~1'],
      '.mt-tmp-*': ['.mt-tmp-1', '.MT-TMP-x'],
    };
    for (const [rule, names] of Object.entries(spellings)) {
      for (const path of names.flatMap((name) => [name, `a/${name}/hooks/pre-commit`]))
        assert.is(rules.ignoredBy(path, false), rule, path);
    }
  });

  test(`${mode}: similar names sync`, () => {
    for (const path of ['.gitignore', '.github/ci.yml', 'a.git/HEAD', 'git'])
      assert.is(rules.ignoredBy(path, false), null, path);
  });
}

test.run();
