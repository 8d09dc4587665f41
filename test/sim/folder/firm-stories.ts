// Random stories of a member with two groups in one top folder, who leaves, returns, and moves files between them, and
// of a guest who joins one of those groups.
//
//   node test/sim/folder/firm-stories.ts --seeds 1000 [--start N]   from a random seed, or from N
import { Firm } from './firm.ts';
import { EPISODES } from './firm-episodes.ts';
import { GUEST_EPISODES } from './guest-episodes.ts';
import { scripted } from './script.ts';
import { runStories } from './story-runner.ts';
import { TOP_FOLDER_EPISODES } from './top-folder-episodes.ts';

const ALL: typeof EPISODES = { ...EPISODES, ...TOP_FOLDER_EPISODES, ...GUEST_EPISODES };

/** Consecutive seeds begin with each episode in turn. A random one follows. */
export function firmStoryOf(seed: number): () => Promise<void> {
  return scripted({}, async (script) => {
    const firm = new Firm(script, seed);
    const names = Object.keys(ALL);
    try {
      for (const name of [names[seed % names.length]!, firm.prng.pick(names)]) {
        const [home, other] = firm.prng.shuffle([...firm.groups]);
        const top = firm.newName();
        for (const path of ['a', 'b', 'site/c', 'site/sub/d']) firm.save(home!.ann, `${top}/${path}`);
        await firm.rest();
        firm.tell(name);
        await ALL[name]!({ firm, home: home!, other: other!, top });
        await firm.confirm();
      }
    } finally {
      firm.close();
    }
  });
}

if (import.meta.main) await runStories(firmStoryOf);
