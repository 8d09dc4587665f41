// Linux's reports of changed network interfaces and addresses, through a netlink socket (rtnetlink(7)). Looking for a
// report is one system call, where a listing of the interfaces is the largest cost of an idle daemon's second.
import { closeSync } from 'node:fs';
import { constants } from 'node:os';
import { loadLibc } from '../process/libc.ts';

const AF_NETLINK = 16;
const SOCK_RAW = 3;
const SOCK_NONBLOCK = 0x800;
const SOCK_CLOEXEC = 0x80000;
const NETLINK_ROUTE = 0;
const RTMGRP_LINK = 0x1;
const RTMGRP_IPV4_IFADDR = 0x10;
const RTMGRP_IPV6_IFADDR = 0x100;
/** The reports that one call discards. The next call finds the rest. */
const REPORTS_MAX = 1_000;

/**
 * Subscribes to the reports, for as long as the process runs.
 * @param onReport called when reports have arrived that the returned function has yet to find.
 * @returns a function that tells whether anything may have changed since its last call; null without such reports.
 */
export function subscribeToAddressChanges(onReport: () => void): (() => boolean) | null {
  const libc = loadLibc();
  if (!libc) return null;
  const socket = libc.func('socket', 'int', ['int', 'int', 'int']);
  const bind = libc.func('bind', 'int', ['int', 'void *', 'int']);
  const receive = libc.func('recv', 'long', ['int', 'void *', 'long', 'int']);

  const fd = socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_ROUTE);
  if (fd < 0) return null;
  // struct sockaddr_nl: u16 family, u16 padding, u32 port (0: the kernel chooses), u32 groups.
  const address = Buffer.alloc(12);
  address.writeUInt16LE(AF_NETLINK, 0);
  address.writeUInt32LE(RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR, 8);
  if (bind(fd, address, address.length) < 0) {
    closeSync(fd);
    return null;
  }

  // The socket stays readable until the reports are received, so each poll ends with its first event.
  let isPolling = false;
  const awaitReport = (): void => {
    isPolling = true;
    const poll = libc.poll(fd, () => {
      isPolling = false;
      poll.close();
      onReport();
    });
    poll.unref();
  };

  return () => {
    if (!isPolling) awaitReport();
    let count = 0;
    // A report's content does not matter, so each is received into no buffer.
    while (count < REPORTS_MAX && receive(fd, null, 0, 0) >= 0) count++;
    // Any other error, such as ENOBUFS, means that reports were lost.
    return count > 0 || libc.errno() !== constants.errno.EAGAIN;
  };
}
