// Reads POSIX ACLs, with which the tests also imitate those of macOS.
import { execFileSync } from 'node:child_process';
import { findTool } from '../../codec/system/base/tools.ts';
import { loadLibc } from '../../codec/system/process/libc.ts';

export const whyNoAcls = findTool('setfacl') && loadLibc() ? null : 'it needs Linux, Koffi and setfacl';

export function aclsOf(...paths: string[]): string {
  return execFileSync('getfacl', ['-cpnE', ...paths], { encoding: 'utf8' });
}
