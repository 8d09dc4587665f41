// The icon for a kind of file, chosen by the name's extension. Kinds differ in shape as well as in colour.
import type { JSX } from 'preact';
import { isPicture } from '../../../codec/http/pictures.ts';
import { Icon, type IconName } from './icons.tsx';

const KINDS: readonly (readonly [IconName, RegExp])[] = [
  ['document', /\.(do[ct][xm]?|odt|rtf|pages)$/i],
  ['sheet', /\.(xl[st][xmb]?|ods|[ct]sv|numbers)$/i],
  ['slides', /\.(pp[st][xm]?|odp)$/i],
  ['pdf', /\.pdf$/i],
  ['text', /\.(txt|md|markdown|rst|log|tex)$/i],
  ['picture', /\.(svg|psd|ai|eps|ico|xcf)$/i],
  ['video', /\.(mp4|m4v|mov|webm|mkv|avi|wmv|mpe?g|ogv)$/i],
  ['audio', /\.(mp3|m4a|wav|flac|og[ag]|opus|aac|aiff?|wma)$/i],
  ['archive', /\.(zip|7z|rar|tar|t?gz|bz2|xz|zst|iso|dmg)$/i],
  ['mail', /\.(eml|msg|mbox)$/i],
  ['code', /\.(html?|css|[jt]sx?|json|xml|ya?ml|toml|py|ipynb|r|sh|[ch](pp)?|java|go|rs|sql)$/i],
];

export function FileIcon({ path, isFolder }: { path: string; isFolder: boolean }): JSX.Element {
  const ofFile = isPicture(path) ? 'picture' : (KINDS.find(([, extension]) => extension.test(path))?.[0] ?? 'file');
  const name = isFolder ? 'folder' : ofFile;
  return (
    <span class={`file-icon kind-${name}`}>
      <Icon name={name} />
    </span>
  );
}
