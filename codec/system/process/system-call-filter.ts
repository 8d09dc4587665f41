// The seccomp filter of a confined program (confine.ts), in classic BPF. It refuses the calls by which a program could
// still reach the network, other processes or other files' metadata. A list of allowed calls would break with the next
// release of a library.

/** Each call's number on x86-64 and on arm64, which lacks the oldest calls. */
export const REFUSED_CALLS: Readonly<Record<string, readonly [x64: number, arm64: number | null]>> = {
  // Sockets of every kind. io_uring can open one too.
  socket: [41, 198],
  socketpair: [53, 199],
  io_uring_setup: [425, 425],
  // Changes of files that Landlock does not cover, or not in its first versions.
  truncate: [76, 45],
  chmod: [90, null],
  fchmod: [91, 52],
  fchmodat: [268, 53],
  chown: [92, null],
  fchown: [93, 55],
  lchown: [94, null],
  fchownat: [260, 54],
  setxattr: [188, 5],
  lsetxattr: [189, 6],
  fsetxattr: [190, 7],
  removexattr: [197, 14],
  lremovexattr: [198, 15],
  fremovexattr: [199, 16],
  utime: [132, null],
  utimes: [235, null],
  futimesat: [261, null],
  utimensat: [280, 88],
  // The names of other files.
  inotify_add_watch: [254, 27],
  fanotify_init: [300, 262],
  // Signals to other processes.
  kill: [62, 129],
  tkill: [200, 130],
  tgkill: [234, 131],
  rt_sigqueueinfo: [129, 138],
  rt_tgsigqueueinfo: [297, 240],
  pidfd_open: [434, 434],
  pidfd_send_signal: [424, 424],
  // Leaving the process group, by which all of its processes are killed.
  setsid: [112, 157],
  setpgid: [109, 154],
  // The user's keyrings, and System V's shared memory and queues.
  add_key: [248, 217],
  request_key: [249, 218],
  keyctl: [250, 219],
  shmget: [29, 194],
  shmat: [30, 196],
  shmctl: [31, 195],
  msgget: [68, 186],
  msgsnd: [69, 189],
  msgrcv: [70, 188],
  msgctl: [71, 187],
  // Large parts of the kernel that no decoder needs.
  unshare: [272, 97],
  bpf: [321, 280],
  perf_event_open: [298, 241],
  userfaultfd: [323, 282],
};

/**
 * The number of `fchmodat2` (Linux 6.6). It and all higher calls, including those of x32, fail with ENOSYS, so
 * libraries fall back to older calls.
 */
const FIRST_UNKNOWN_CALL = 452;

/** The supported processors. `audit`: the AUDIT_ARCH in linux/audit.h. `column`: the index in REFUSED_CALLS. */
const PROCESSORS: Readonly<Record<string, { readonly audit: number; readonly column: 0 | 1 }>> = {
  x64: { audit: 0xc000_003e, column: 0 },
  arm64: { audit: 0xc000_00b7, column: 1 },
};

// linux/filter.h and linux/seccomp.h
const OP = { load: 0x20, jumpIfEqual: 0x15, jumpIfAtLeast: 0x35, return: 0x06 } as const;
const OFFSET = { call: 0, processor: 4 } as const;
const VERDICT = { allow: 0x7fff_0000, eperm: 0x5_0001, enosys: 0x5_0026 } as const;

/** A BPF instruction. `ifTrue` and `ifFalse` are the numbers of instructions that a jump skips. */
type Instruction = readonly [op: number, ifTrue: number, ifFalse: number, operand: number];

/** Assembles the seccomp filter. @param processor as `process.arch`. @returns null for an unsupported processor. */
export function systemCallFilter(processor: string): Buffer | null {
  if (!Object.hasOwn(PROCESSORS, processor)) return null;
  const { audit, column } = PROCESSORS[processor]!;
  const refused = Object.values(REFUSED_CALLS).flatMap((numbers) => numbers[column] ?? []);
  const program: Instruction[] = [
    // The 32-bit calls of the same processor have other numbers.
    [OP.load, 0, 0, OFFSET.processor],
    [OP.jumpIfEqual, 1, 0, audit],
    [OP.return, 0, 0, VERDICT.enosys],
    [OP.load, 0, 0, OFFSET.call],
    [OP.jumpIfAtLeast, 0, 1, FIRST_UNKNOWN_CALL],
    [OP.return, 0, 0, VERDICT.enosys],
    ...refused.map((call, at): Instruction => [OP.jumpIfEqual, refused.length - at, 0, call]),
    [OP.return, 0, 0, VERDICT.allow],
    [OP.return, 0, 0, VERDICT.eperm],
  ];

  const code = Buffer.alloc(8 * program.length);
  for (const [at, [op, ifTrue, ifFalse, operand]] of program.entries()) {
    // struct sock_filter:  op (2) | ifTrue (1) | ifFalse (1) | operand (4)
    code.writeUInt16LE(op, 8 * at);
    code.writeUInt8(ifTrue, 8 * at + 2);
    code.writeUInt8(ifFalse, 8 * at + 3);
    code.writeUInt32LE(operand, 8 * at + 4);
  }
  return code;
}
