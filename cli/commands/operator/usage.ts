import type { GroupUsage } from '../../../codec/tracker/operator-reports.ts';
import { LISTING_ERRORS, OperatorCommand } from '../../common/operator-command.ts';
import { CSV_FLAG, wantsCsv } from '../../input/report-flags.ts';
import { usageCsv } from '../../render/reports.ts';
import { table } from '../../render/table.ts';
import { formatSize } from '../../render/units.ts';
import { readUsage, type Sizes, USAGE_PARTS, usageRemarks, usageSums } from '../../render/usage.ts';

/** The columns of the largest group's bar. */
const BAR_WIDTH = 12;
/** The character of each of USAGE_PARTS. */
const SHADES = ['█', '▒', '░'] as const;

export default class OperatorUsage extends OperatorCommand<'operator usage'> {
  static override description = `Shows the space that each group takes, largest first.

The total includes the current files, their earlier versions, and the deleted files in the Trash. For a stored group, it counts only those earlier versions and deleted files that the store has.

The column 'in store' shows the space that the group takes in the store's directory or bucket. That figure is at most 15 s old. A bucket holds compressed files, and equal files or parts only once.`;
  static override examples = ['mt operator usage', 'mt operator usage --csv > usage.csv'];
  static override flags = CSV_FLAG;
  static override errors = LISTING_ERRORS;

  override async run(): Promise<void> {
    const { flags } = await this.parseLine(OperatorUsage);
    const isCsv = wantsCsv(flags);
    const usage = await readUsage((after) => this.rpc('operator_usage', { after }));
    const { groups } = usage;

    if (isCsv) process.stdout.write(usageCsv(groups));
    else this.printResult(usage, () => tableOf(groups));
    if (groups.length === 0) this.note('There are no groups yet.');
    for (const remark of usageRemarks(usage)) this.note(remark);
  }
}

function tableOf(groups: readonly GroupUsage[]): string {
  const isReported = groups.some(({ store_size }) => store_size !== null);
  const hasStore = groups.some(({ stored }) => stored === 'on');
  const cellsOf = (sizes: Sizes): string[] => {
    const cells = [...USAGE_PARTS, 'total_size' as const].map((part) => formatSize(sizes[part]));
    if (isReported) cells.push(sizes.store_size === null ? '-' : formatSize(sizes.store_size));
    return cells;
  };

  const titles = [`${SHADES[0]} current`, `${SHADES[1]} versions`, `${SHADES[2]} Trash`, 'total'];
  if (isReported) titles.push('in store');
  const rows = groups.map((group) => [
    hasStore && group.stored !== 'on' ? `${group.group_id} (not stored)` : group.group_id,
    ...cellsOf(group),
    barOf(group, groups[0]!.total_size),
  ]);
  const sums = usageSums(groups).map((sum) => [sum.label, ...cellsOf(sum), '']);
  return table(
    ['group', ...titles.map((right) => ({ right })), { left: '', whole: true, spare: 1 }],
    [...rows, ...sums],
  );
}

/** Draws a stacked bar. Each segment's end is rounded, so that the errors do not add up. */
function barOf(sizes: Sizes, largestSize: number): string {
  let bar = '';
  let size = 0;
  for (const [index, part] of USAGE_PARTS.entries()) {
    size += sizes[part];
    bar = bar.padEnd(Math.round((size / (largestSize || 1)) * BAR_WIDTH), SHADES[index]);
  }
  return bar;
}
