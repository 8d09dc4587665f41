// Prints FUSE messages for protocol.test.ts, one a line: its name, and its bytes in hex.
#include <dirent.h>
#include <errno.h>
#include <linux/fuse.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#define ID ((1ULL << 51) + 5)
#define FOREVER (1ULL << 31)
#define NAME "\xc3\xa9.txt"
#define TWO_NAMES "a\0b"
#define WITH(head, text) struct __attribute__((packed)) { struct head fields; char rest[sizeof text]; }

static void print(const char *name, const void *head, size_t head_size, const void *body, size_t body_size) {
  printf("%s ", name);
  for (size_t i = 0; i < head_size; i++) printf("%02x", ((const unsigned char *)head)[i]);
  for (size_t i = 0; i < body_size; i++) printf("%02x", ((const unsigned char *)body)[i]);
  printf("\n");
}

#define REQUEST(op, type, ...) { \
  type body = __VA_ARGS__; \
  struct fuse_in_header head = {.len = sizeof head + sizeof body, .opcode = FUSE_##op, .unique = 8, .nodeid = ID, .pid = 77}; \
  print(#op, &head, sizeof head, &body, sizeof body); \
}
#define REPLY(name, type, ...) { type body = __VA_ARGS__; print(name, &body, sizeof body, 0, 0); }
#define FAILURE(number) REPLY(#number, struct fuse_out_header, {.len = 16, .error = -number, .unique = 8})

typedef char name_t[sizeof NAME];
typedef char two_names_t[sizeof TWO_NAMES];
struct batch { struct fuse_batch_forget_in head; struct fuse_forget_one nodes[2]; };
struct invalidation { struct fuse_out_header head; struct fuse_notify_inval_inode_out body; };

int main(void) {
  REQUEST(INIT, struct fuse_init_in, {.major = 7, .minor = 40, .max_readahead = 131072, .flags = ~0U})
  REQUEST(LOOKUP, name_t, NAME)
  REQUEST(FORGET, struct fuse_forget_in, {.nlookup = 3})
  REQUEST(BATCH_FORGET, struct batch, {{.count = 2}, {{.nodeid = 2, .nlookup = 3}, {.nodeid = ID, .nlookup = 3}}})
  REQUEST(READ, struct fuse_read_in, {.fh = 9, .offset = 1ULL << 40, .size = 4096})
  REQUEST(READDIRPLUS, struct fuse_read_in, {.fh = 9, .offset = 1ULL << 40, .size = 4096})
  REQUEST(RELEASE, struct fuse_release_in, {.fh = 9})
  REQUEST(RELEASEDIR, struct fuse_release_in, {.fh = 9})
  REQUEST(INTERRUPT, struct fuse_interrupt_in, {.unique = 6})
  REQUEST(GETATTR, struct fuse_getattr_in, {.getattr_flags = FUSE_GETATTR_FH})
  REQUEST(READLINK, int, 0)
  REQUEST(OPEN, struct fuse_open_in, {.flags = 01001})
  REQUEST(ACCESS, struct fuse_access_in, {.mask = 2})
  REQUEST(CREATE, WITH(fuse_create_in, NAME), {{.flags = 01001, .mode = 0100640}, NAME})
  REQUEST(MKDIR, WITH(fuse_mkdir_in, NAME), {{.mode = 0750}, NAME})
  REQUEST(SYMLINK, two_names_t, TWO_NAMES)
  REQUEST(UNLINK, name_t, NAME)
  REQUEST(RMDIR, name_t, NAME)
  REQUEST(RENAME, WITH(fuse_rename_in, TWO_NAMES), {{.newdir = 2}, TWO_NAMES})
  REQUEST(RENAME2, WITH(fuse_rename2_in, TWO_NAMES), {{.newdir = 2, .flags = 1}, TWO_NAMES})
  REQUEST(WRITE, WITH(fuse_write_in, "1234567"), {{.fh = 9, .offset = 1ULL << 40, .size = 8}, "1234567"})
  REQUEST(FSYNC, struct fuse_fsync_in, {.fh = 9, .fsync_flags = FUSE_FSYNC_FDATASYNC})
  REQUEST(SETATTR, struct fuse_setattr_in, {
    .valid = FATTR_SIZE | FATTR_MODE | FATTR_MTIME,
    .size = 1ULL << 40, .mode = 0100640, .mtime = 7, .mtimensec = 500000000, .uid = 3,
  })
  REQUEST(FSYNCDIR, struct fuse_fsync_in, {0})
  REQUEST(OPENDIR, struct fuse_open_in, {0})
  REQUEST(STATFS, int, 0)
  REQUEST(FLUSH, struct fuse_flush_in, {0})

  struct fuse_attr attr = {
    .ino = ID + 1, .size = (1ULL << 33) + 1, .blocks = (1ULL << 24) + 1,
    .atime = 1700000000, .mtime = 1700000000, .ctime = 1700000001,
    .atimensec = 123000000, .mtimensec = 123000000, .ctimensec = 123000000,
    .mode = 0100755, .nlink = 1, .uid = 1000, .gid = 1001, .blksize = 131072,
  };
  struct fuse_entry_out entry = {.nodeid = ID, .entry_valid = 1, .attr_valid = FOREVER, .attr = attr};
  REPLY("init", struct fuse_init_out, {
    .major = 7, .minor = 31, .max_readahead = 131072, .max_write = 1 << 20, .time_gran = 1, .max_pages = 256,
    .flags = FUSE_ATOMIC_O_TRUNC | FUSE_BIG_WRITES | FUSE_DO_READDIRPLUS | FUSE_PARALLEL_DIROPS | FUSE_MAX_PAGES,
  })
  REPLY("entry", struct fuse_entry_out, entry)
  REPLY("attributes", struct fuse_attr_out, {.attr_valid = FOREVER, .attr = attr})
  REPLY("open", struct fuse_open_out, {.fh = 9, .open_flags = FOPEN_KEEP_CACHE})
  REPLY("statfs", struct fuse_statfs_out, {{5, 4, 3, 2, 1, .bsize = 512, .namelen = 255, .frsize = 512}})
  REPLY("written", struct fuse_write_out, {.size = 8})
  REPLY("invalidation", struct invalidation, {{.len = sizeof(struct invalidation), .error = FUSE_NOTIFY_INVAL_INODE}, {.ino = ID}})
  FAILURE(ENOENT) FAILURE(EINTR) FAILURE(EIO) FAILURE(EACCES) FAILURE(ENOSPC) FAILURE(ENOSYS) FAILURE(ESTALE)
  FAILURE(EPERM) FAILURE(EBADF) FAILURE(EBUSY) FAILURE(EEXIST) FAILURE(EXDEV) FAILURE(ENOTDIR) FAILURE(EISDIR)
  FAILURE(EINVAL) FAILURE(ENFILE) FAILURE(EMFILE) FAILURE(ETXTBSY) FAILURE(EFBIG) FAILURE(EROFS) FAILURE(ENAMETOOLONG)
  FAILURE(ENOTEMPTY) FAILURE(EDQUOT)

  struct fuse_direntplus row = {entry, {.ino = ID, .off = 5, .namelen = strlen(NAME), .type = DT_REG}};
  char padded[16] = NAME;
  print("rows", &row, FUSE_NAME_OFFSET_DIRENTPLUS, padded, FUSE_DIRENTPLUS_SIZE(&row) - FUSE_NAME_OFFSET_DIRENTPLUS);
  return 0;
}
