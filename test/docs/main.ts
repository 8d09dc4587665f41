// npm run docs: rewrites the parts of docs/ that are generated from the code.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PROJECT } from '../harness/program.ts';
import { generatedPages } from './generated.ts';

for (const { file, text } of await generatedPages()) writeFileSync(join(PROJECT, file), text);
