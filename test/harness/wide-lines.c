// Lines with a rate, a queue, a delay and losses between network namespaces, for kernels without netem. Used by wide-network.ts.
//
//   sender ── uplink: rate, queue ── loss, delay ── downlink: rate, queue ── receiver
//
// wide-lines PREFIX COUNT: host i is the namespace PREFIXi, which gets a tun interface "w0"; its address is 10.88.0.i or
// 198.51.100.i. Prints "ready", then obeys lines on stdin, HOST 0 being all hosts, and ends with it:
//
//   up HOST BYTES_PER_S     rate of the uplink; 0: no limit     queue HOST MS   how long a packet may wait there, else it is dropped
//   delay HOST MS           one way, counted at both ends       loss HOST PERCENT   of what it sends
//   mtu HOST BYTES          larger packets vanish; 0: none      dark HOST 1|0       nothing comes or goes
//   down HOST BYTES_PER_S   rate of the downlink; 0: no limit
//   sent HOST, received HOST   prints how many bytes its uplink or its downlink has carried
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum {
  HOSTS_MAX = 40,
  VNET_HEADER_SIZE = 10, // struct virtio_net_hdr before each packet: lets the kernel skip checksums
  IP_HEADER_SIZE = 20,
  PACKET_SIZE_MAX = 70000,
  READS_MAX = 256,       // packets taken from one host before the others have their turn
  STEP_NS = 300000,      // one wake-up for many packets costs far less than one for each
};

typedef struct {
  int tun, mtu, dark;
  double up, down, free_at, down_free_at, queue, delay, loss; // bytes a second; seconds; 0 to 1
  unsigned long long sent, received;
} Host;

typedef struct {
  double due;
  unsigned long order; // packets due at the same moment keep their order
  int to, length;
  int is_on_downlink;
  unsigned char *bytes;
} Packet;

static Host hosts[HOSTS_MAX + 1]; // counted from 1
static int host_count;
static double last_arrival[HOSTS_MAX + 1][HOSTS_MAX + 1];

// Packets on their way: a binary heap, the one that is due next on top.
static Packet *heap;
static int heap_count, heap_size;

static void fail(const char *what) {
  perror(what);
  exit(1);
}

static double now(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec + t.tv_nsec * 1e-9;
}

static int before(const Packet *a, const Packet *b) {
  return a->due < b->due || (a->due == b->due && a->order < b->order);
}

static void push(Packet packet) {
  static unsigned long order;
  packet.order = order++;
  if (heap_count == heap_size) {
    heap_size = heap_size ? heap_size * 2 : 4096;
    heap = realloc(heap, heap_size * sizeof *heap);
    if (!heap) fail("memory");
  }
  int i = heap_count++;
  for (; i > 0 && before(&packet, &heap[(i - 1) / 2]); i = (i - 1) / 2) heap[i] = heap[(i - 1) / 2];
  heap[i] = packet;
}

static Packet pop(void) {
  Packet top = heap[0], last = heap[--heap_count];
  int i = 0;
  for (int child; (child = 2 * i + 1) < heap_count; i = child) {
    if (child + 1 < heap_count && before(&heap[child + 1], &heap[child])) child++;
    if (!before(&heap[child], &last)) break;
    heap[i] = heap[child];
  }
  heap[i] = last;
  return top;
}

static void leave(int from, const unsigned char *bytes, int length, double t) {
  const unsigned char *ip = bytes + VNET_HEADER_SIZE;
  int size = length - VNET_HEADER_SIZE;
  if (size < IP_HEADER_SIZE || ip[0] >> 4 != 4) return;
  if (memcmp(ip + 16, (unsigned char[]){10, 88, 0}, 3) && memcmp(ip + 16, (unsigned char[]){198, 51, 100}, 3)) return;
  int to = ip[19];
  if (to < 1 || to > host_count) return;
  Host *a = &hosts[from], *b = &hosts[to];
  if (a->dark || b->dark || (a->mtu && size > a->mtu) || (b->mtu && size > b->mtu)) return;
  double start = a->free_at > t ? a->free_at : t;
  if (a->up > 0) {
    if (start - t > a->queue) return;
    a->free_at = start + size / a->up;
  }
  a->sent += size;
  if (drand48() < a->loss) return;
  double due = (a->up > 0 ? a->free_at : t) + a->delay + b->delay;
  if (due < last_arrival[from][to]) due = last_arrival[from][to];
  last_arrival[from][to] = due;
  Packet packet = {.due = due, .to = to, .length = length, .bytes = malloc(length)};
  if (!packet.bytes) fail("memory");
  memcpy(packet.bytes, bytes, length);
  push(packet);
}

// Queues a packet on its receiver's downlink, or delivers it.
static void arrive(Packet packet) {
  Host *host = &hosts[packet.to];
  int size = packet.length - VNET_HEADER_SIZE;
  if (host->down == 0 || packet.is_on_downlink) {
    host->received += size;
    // A receiver that is full or gone loses it, as on any line.
    if (write(host->tun, packet.bytes, packet.length) < 0) {}
  } else if (host->down_free_at - packet.due <= host->queue) {
    if (packet.due < host->down_free_at) packet.due = host->down_free_at;
    host->down_free_at = packet.due += size / host->down;
    packet.is_on_downlink = 1;
    push(packet);
    return;
  }
  free(packet.bytes);
}

static void set(Host *host, const char *what, double value) {
  if (!strcmp(what, "up")) host->up = value;
  else if (!strcmp(what, "down")) host->down = value;
  else if (!strcmp(what, "queue")) host->queue = value / 1e3;
  else if (!strcmp(what, "delay")) host->delay = value / 1e3;
  else if (!strcmp(what, "loss")) host->loss = value / 100;
  else if (!strcmp(what, "mtu")) host->mtu = value;
  else if (!strcmp(what, "dark")) host->dark = value != 0;
  else fail(what);
}

static void obey(const char *line) {
  char what[16];
  int host;
  double value = 0;
  if (sscanf(line, "%15s %d %lf", what, &host, &value) < 2 || host < 0 || host > host_count) fail(line);
  if (!strcmp(what, "sent") || !strcmp(what, "received")) {
    printf("%llu\n", strcmp(what, "sent") ? hosts[host].received : hosts[host].sent);
    fflush(stdout);
    return;
  }
  for (int i = 1; i <= host_count; i++)
    if (host == 0 || host == i) set(&hosts[i], what, value);
}

// Whole lines; what is left of a line waits for its end.
static void take_commands(void) {
  static char text[4096];
  static int length;
  ssize_t size = read(0, text + length, sizeof text - 1 - length);
  if (size <= 0) exit(0);
  length += size;
  text[length] = 0;
  char *line = text;
  for (char *end; (end = strchr(line, '\n')); line = end + 1) {
    *end = 0;
    obey(line);
  }
  length -= line - text;
  memmove(text, line, length);
}

// A tun interface belongs to the namespace in which it was made; its file descriptor works from everywhere.
static int open_tun(const char *prefix, int host) {
  char path[128];
  snprintf(path, sizeof path, "/run/netns/%s%d", prefix, host);
  int namespace = open(path, O_RDONLY | O_CLOEXEC);
  if (namespace < 0 || setns(namespace, CLONE_NEWNET)) fail(path);
  close(namespace);
  int tun = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  struct ifreq request = {.ifr_name = "w0", .ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
  if (tun < 0 || ioctl(tun, TUNSETIFF, &request) || ioctl(tun, TUNSETOFFLOAD, TUN_F_CSUM)) fail("/dev/net/tun");
  return tun;
}

int main(int argc, char **argv) {
  host_count = argc == 3 ? atoi(argv[2]) : 0;
  if (host_count < 1 || host_count > HOSTS_MAX) return 2;
  // Packets leave on time on a busy machine too, where that is allowed.
  sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1});
  struct pollfd polls[HOSTS_MAX + 1] = {{.fd = 0, .events = POLLIN}};
  for (int i = 1; i <= host_count; i++) {
    hosts[i] = (Host){.tun = open_tun(argv[1], i), .queue = 0.1};
    polls[i] = (struct pollfd){.fd = hosts[i].tun, .events = POLLIN};
  }
  puts("ready");
  fflush(stdout);
  static unsigned char bytes[PACKET_SIZE_MAX];
  for (;;) {
    if (heap_count) nanosleep(&(struct timespec){.tv_nsec = STEP_NS}, NULL);
    poll(polls, host_count + 1, heap_count ? 0 : -1);
    if (polls[0].revents) take_commands();
    double t = now();
    for (int i = 1; i <= host_count; i++) {
      for (int k = 0; polls[i].revents && k < READS_MAX; k++) {
        int length = read(hosts[i].tun, bytes, sizeof bytes);
        if (length <= 0) break;
        leave(i, bytes, length, t);
      }
    }
    for (t = now(); heap_count && heap[0].due <= t;) arrive(pop());
  }
}
