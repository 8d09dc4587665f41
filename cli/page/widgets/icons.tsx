// Line icons of 20 × 20. They are decorative: the text beside them carries the meaning.
import type { JSX } from 'preact';
import { FILE_ICONS } from '../../../codec/http/file-icons.ts';

const PATHS = {
  ...FILE_ICONS,
  newFolder: 'M2.500 4h5L9 6h8.500v10.500h-15zM10 9v4.500M7.800 11.200h4.400',
  uploadFolder: 'M2.500 4h5L9 6h8.500v10.500h-15zM10 14V9M7.800 11l2.200-2.200 2.200 2.200',
  sort: 'M3 5h14M3 10h9M3 15h4',
  clock: 'M10 17a7 7 0 1 0 0-14 7 7 0 0 0 0 14zM10 6v4l2.500 2',
  group:
    'M7 9.5a3 3 0 1 0 0-6 3 3 0 0 0 0 6zM2 16.5c.4-3 2.4-4.5 5-4.5s4.600 1.500 5 4.500M13 9.200a2.700 2.700 0 1 0-.6-5.300M14.200 12.300c2 .4 3.400 1.800 3.800 4.200',
  home: 'M3 9.5 10 3l7 6.5V17h-4.800v-5H7.800v5H3z',
  grid: 'M3 3h5.500v5.500H3zM11.500 3H17v5.500h-5.500zM3 11.500h5.500V17H3zM11.500 11.500H17V17h-5.500z',
  list: 'M3 5h14M3 10h14M3 15h14',
  download: 'M10 3v10M6 9.500l4 4 4-4M4 17h12',
  transfers: 'M6 4v11M2.800 11.800 6 15l3.200-3.200M14 16V5M10.800 8.200 14 5l3.200 3.200',
  computer: 'M2.500 4h15v9.500h-15zM7 17h6M10 13.500V17',
  server: 'M3 3.500h14v5.500H3zM3 11h14v5.500H3zM6 6.250h1M6 13.750h1',
  help: 'M10 17.500a7.500 7.500 0 1 0 0-15 7.500 7.500 0 0 0 0 15zM7.800 8a2.200 2.200 0 1 1 3.300 1.900c-.7.400-1.100.8-1.100 1.600M10 14v.2',
  check: 'M4 10.500 8.200 14.500 16 6',
  close: 'M5 5l10 10M15 5 5 15',
  back: 'M12 4 6 10l6 6',
  search: 'M8.800 14a5.200 5.200 0 1 0 0-10.400 5.200 5.200 0 0 0 0 10.400zM12.700 12.700 17 17',
  sync: 'M3.500 9a6.500 6.500 0 0 1 12-2.500M16 3v4h-4M16.500 11a6.500 6.500 0 0 1-12 2.500M4 17v-4h4',
  cloud: 'M6 15.500a3.500 3.500 0 0 1-.4-7 4.700 4.700 0 0 1 9.100.4 3.300 3.300 0 0 1-.5 6.600z',
  pause: 'M7 4.500v11M13 4.500v11',
  link: 'M8.500 11.500l3-3M7 9l-2.500 2.500a2.800 2.800 0 0 0 4 4L11 13M13 11l2.500-2.500a2.800 2.800 0 0 0-4-4L9 7',
  lock: 'M4.500 9h11v8h-11zM7 9V6.500a3 3 0 0 1 6 0V9',
  more: 'M4 9.300a.7.7 0 1 0 0 1.400.7.7 0 0 0 0-1.400zM10 9.300a.7.7 0 1 0 0 1.400.7.7 0 0 0 0-1.400zM16 9.300a.7.7 0 1 0 0 1.400.7.7 0 0 0 0-1.400z',
  plus: 'M10 4v12M4 10h12',
  warning: 'M10 3 18 16.500H2zM10 8v4M10 14.200v.3',
  people: 'M10 9.500a3.200 3.200 0 1 0 0-6.400 3.200 3.200 0 0 0 0 6.400zM4 17c.5-3.400 2.800-5 6-5s5.500 1.600 6 5',
} as const;

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 20 20" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
