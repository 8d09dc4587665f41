// The maintainer scripts of the Debian package (Debian Policy, chapter 6).
import { DEBIAN_EXECUTABLE as EXECUTABLE } from '../../codec/system/desktop/menu-formats.ts';

export const MANUAL_PAGE = '/usr/share/man/man1/mini-torrent.1.gz';

/**
 * The name `mt` belongs to the alternatives of the tape programs, so the package may not own that file. It ranks above
 * cpio (10), which nearly every system has, and below mt-st (20), which only people with a tape drive install.
 */
const MT_PRIORITY = 15;
const SYSTEM_UNITS = "'mt-trackerd@*.service' mt-relay.service mt-keeper.service mt-gateway.service";
/** The last pattern is what `--at-login` writes. */
const USER_UNITS = "mt-peerd.service mt-web.service 'mini-torrent*.service'";

/** Registers `mt`, and creates the trackers' system user, who writes their key. */
const postinst = `#!/bin/sh
set -e
if [ "$1" = configure ] || [ "$1" = abort-remove ]; then
  # cpio calls the link /bin/mt, or /usr/bin/mt in later releases. Another name would move it.
  link=$(update-alternatives --query mt 2>/dev/null | while read -r field value; do
    if [ "$field" = Link: ]; then echo "$value"; fi
  done)
  update-alternatives --install "\${link:-/usr/bin/mt}" mt ${EXECUTABLE} ${MT_PRIORITY} \\
    --slave /usr/share/man/man1/mt.1.gz mt.1.gz ${MANUAL_PAGE}
  if command -v systemd-sysusers >/dev/null; then systemd-sysusers mini-torrent.conf; fi
  if id -u mini-torrent >/dev/null 2>&1; then chown mini-torrent /etc/mini-torrent; fi
  if [ -d /run/systemd/system ]; then systemctl --system daemon-reload || true; fi
fi
`;

/** Stops the services at a removal. An upgrade stops nothing: the cluster admin restarts trackers one at a time. */
const prerm = `#!/bin/sh
set -e
if [ "$1" = remove ]; then
  if [ -d /run/systemd/system ]; then
    deb-systemd-invoke stop ${SYSTEM_UNITS} >/dev/null || true
    deb-systemd-invoke --user stop ${USER_UNITS} >/dev/null || true
  fi
  update-alternatives --remove mt ${EXECUTABLE}
fi
`;

/** Keys and data stay even after a purge: the package did not make them, and nothing can bring them back. */
const postrm = `#!/bin/sh
set -e
if [ "$1" = purge ]; then
  for unit in ${SYSTEM_UNITS}; do
    rm -f /etc/systemd/system/multi-user.target.wants/$unit
  done
fi
if [ -d /run/systemd/system ]; then systemctl --system daemon-reload || true; fi
`;

export const MAINTAINER_SCRIPTS = { postinst, prerm, postrm };
