// A minimal gateway between clients and one region, as a lower bound for the cost of a real one. It splits
// and rewrites lines and keeps the region's interest in a hash table; it matches, checks and counts nothing.
// It has one account, and derives the subjects of the bench from their subscription ids. The interest that it
// sends is created before any connection.
// Arguments: the ports to listen on for clients and for gateways, the port of the far region, and the numbers
// of accounts and subjects in the interest that it sends.

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#define SOCKETS_MAX 4096
/** Space for a partially received line or message. */
#define REST_MAX 2048
#define BUCKET_BITS 20
#define ENTRIES_BYTES (64 << 20)

static struct peer {
  int rest_bytes;
  char rest[REST_MAX];
  /** An inbound gateway connection: the bytes of the interest snapshot sent to it so far. */
  int is_gateway;
  size_t list_sent;
} peers[SOCKETS_MAX];

/** Output that is flushed when all input has been read. */
static struct staged {
  int socket;
  size_t bytes;
  char data[4 << 20];
} to_region, to_gateway, answer;

/** A subject of an account in which the region has interest. */
struct entry {
  struct entry *next;
  uint64_t hash;
  uint32_t bytes;
  char text[];
};

static struct entry *buckets[1 << BUCKET_BITS];
static char entries[ENTRIES_BYTES];
static size_t entries_bytes;

static char input[REST_MAX + (512 << 10)];
static char *list;
static size_t list_bytes;
static int polls, gateway_port;

static struct sockaddr_in loopback(int port) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

static void put(struct staged *to, const char *bytes, size_t count) {
  memcpy(to->data + to->bytes, bytes, count);
  to->bytes += count;
}

static void flush(struct staged *from) {
  for (size_t sent = 0; sent < from->bytes;) {
    ssize_t took = send(from->socket, from->data + sent, from->bytes - sent, MSG_NOSIGNAL);
    if (took <= 0) break;
    sent += took;
  }
  from->bytes = 0;
}

static void watch(int socket, int events, int how) {
  struct epoll_event event = {.events = events, .data.fd = socket};
  epoll_ctl(polls, how, socket, &event);
}

/** Sends as much of the interest snapshot as the socket accepts. */
static void send_list(int socket) {
  struct peer *peer = &peers[socket];
  while (peer->list_sent < list_bytes) {
    ssize_t took = send(socket, list + peer->list_sent, list_bytes - peer->list_sent, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (took <= 0) return watch(socket, EPOLLIN | EPOLLOUT, EPOLL_CTL_MOD);
    peer->list_sent += took;
  }
  watch(socket, EPOLLIN, EPOLL_CTL_MOD);
}

/** If the subject is missing, derives it from the subscription id. */
static void interest(char sign, const char *subject, size_t bytes, const char *id, size_t id_bytes) {
  if (to_gateway.socket < 0) return;
  char start[] = "RS+ A0000 ";
  start[2] = sign;
  put(&to_gateway, start, sizeof start - 1);
  if (subject != NULL) put(&to_gateway, subject, bytes);
  else {
    int is_burst = id[0] == 'b';
    put(&to_gateway, is_burst ? "burst." : "churn.", 6);
    put(&to_gateway, id + is_burst, id_bytes - is_burst);
  }
  put(&to_gateway, "\r\n", 2);
}

static void keep(const char *text, uint32_t bytes) {
  uint64_t hash = bytes, word;
  for (uint32_t at = 0; at < bytes; at += sizeof word) {
    word = 0;
    memcpy(&word, text + at, bytes - at < sizeof word ? bytes - at : sizeof word);
    hash = (hash ^ word) * 0x9e3779b97f4a7c15;
    hash ^= hash >> 32;
  }
  struct entry **bucket = &buckets[hash >> (64 - BUCKET_BITS)];
  for (struct entry *at = *bucket; at != NULL; at = at->next)
    if (at->hash == hash && at->bytes == bytes && memcmp(at->text, text, bytes) == 0) return;
  struct entry *made = (struct entry *)(entries + entries_bytes);
  entries_bytes += (sizeof *made + bytes + 7) & ~7;
  if (entries_bytes > ENTRIES_BYTES) exit(1);
  *made = (struct entry){.next = *bucket, .hash = hash, .bytes = bytes};
  memcpy(made->text, text, bytes);
  *bucket = made;
}

/** Returns the length of the line with its payload; 0 if it is incomplete. */
static size_t read_line(int socket, const char *line, size_t bytes) {
  const char *end = memchr(line, '\n', bytes);
  if (end == NULL) return 0;
  size_t length = end + 1 - line;
  if (line[0] == 'P' && line[1] == 'U') {
    const char *size = end;
    while (size[-1] != ' ') size--;
    size_t whole = length + atoi(size) + 2;
    if (whole > bytes) return 0;
    put(&to_region, "RMSG A0000 ", 11);
    put(&to_region, line + 4, whole - 4);
    return whole;
  }
  if (line[0] == 'R') keep(line + 4, length - 6);
  if (line[0] == 'P' && line[1] == 'I') put(&answer, "PONG\r\n", 6);
  if (line[0] == 'S') {
    const char *id = memchr(line + 4, ' ', length - 4);
    interest('+', line + 4, id - line - 4, NULL, 0);
  }
  if (line[0] == 'U') interest('-', NULL, 0, line + 6, length - 8);
  if (line[0] == 'I' && peers[socket].is_gateway && peers[socket].list_sent == 0) {
    to_gateway.socket = socket;
    send_list(socket);
  }
  return length;
}

static void receive_lines(int socket) {
  struct peer *peer = &peers[socket];
  memcpy(input, peer->rest, peer->rest_bytes);
  ssize_t got = recv(socket, input + peer->rest_bytes, sizeof input - REST_MAX, MSG_DONTWAIT);
  if (got <= 0) {
    if (to_gateway.socket == socket) to_gateway.socket = -1;
    close(socket);
    return;
  }
  size_t all = peer->rest_bytes + got, at = 0, took;
  while (at < all && (took = read_line(socket, input + at, all - at)) > 0) at += took;
  if (all - at > REST_MAX) exit(1);
  peer->rest_bytes = all - at;
  memcpy(peer->rest, input + at, all - at);
  answer.socket = socket;
  flush(&answer);
  flush(&to_region);
  flush(&to_gateway);
}

static void greet(int socket, int is_gateway) {
  char info[512];
  int one = 1;
  setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
  peers[socket] = (struct peer){.is_gateway = is_gateway};
  int length = sprintf(info,
    "INFO {\"server_id\":\"BARE\",\"server_name\":\"bare\",\"version\":\"2.15.2\",\"proto\":1,\"headers\":true,"
    "\"max_payload\":1048576,\"gateway\":\"A\",\"gateway_url\":\"127.0.0.1:%d\",\"gateway_iom\":true}\r\n",
    gateway_port);
  send(socket, info, length, MSG_NOSIGNAL);
  watch(socket, EPOLLIN, EPOLL_CTL_ADD);
}

static int listening(int port) {
  int one = 1, listener = socket(AF_INET, SOCK_STREAM, 0);
  struct sockaddr_in here = loopback(port);
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
  if (bind(listener, (struct sockaddr *)&here, sizeof here) != 0 || listen(listener, 512) != 0) exit(1);
  watch(listener, EPOLLIN, EPOLL_CTL_ADD);
  return listener;
}

/** Base64 of a name of five letters. */
static void code(char *to, const char *name) {
  static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  for (int at = 0; at < 6; at += 3, to += 4) {
    unsigned bits = (unsigned)name[at] << 16 | (unsigned)name[at + 1] << 8 | (unsigned)(at == 0 ? name[2] : 0);
    for (int digit = 0; digit < 4; digit++) to[digit] = digits[bits >> (18 - 6 * digit) & 63];
  }
  to[-1] = '=';
  to[0] = 0;
}

static void write_list(int accounts, int subjects) {
  char *to = list = malloc((size_t)accounts * (256 + (size_t)subjects * 40) + 1);
  for (int account = 0; account < accounts; account++) {
    char name[16], coded[16];
    sprintf(name, "A%04d", account);
    code(coded, name);
    for (int command = 2; command <= 3; command++) {
      to += sprintf(to, "INFO {\"gateway\":\"A\",\"gateway_cmd\":%d,\"gateway_cmd_payload\":\"%s\"}\r\n",
                    command, coded);
      for (int number = 0; command == 2 && number < subjects; number++)
        to += sprintf(to, "RS+ %s ord.eu.%04d.%08d\r\n", name, account, number);
    }
  }
  list_bytes = to - list;
}

int main(int count, char **args) {
  if (count != 6) return 2;
  gateway_port = atoi(args[2]);
  write_list(atoi(args[4]), atoi(args[5]));
  polls = epoll_create1(0);
  int clients = listening(atoi(args[1])), gateways = listening(gateway_port);
  struct sockaddr_in there = loopback(atoi(args[3]));
  int region = to_region.socket = socket(AF_INET, SOCK_STREAM, 0);
  if (connect(region, (struct sockaddr *)&there, sizeof there) != 0) return 1;
  to_gateway.socket = -1;
  send(region, "CONNECT {\"gateway\":\"A\"}\r\n", 25, MSG_NOSIGNAL);
  greet(region, 0);
  puts("Server is ready");
  fflush(stdout);
  for (;;) {
    struct epoll_event events[64];
    int ready = epoll_wait(polls, events, 64, -1);
    for (int at = 0; at < ready; at++) {
      int socket = events[at].data.fd;
      if (socket == clients || socket == gateways) {
        int came = accept(socket, NULL, NULL);
        if (came < 0 || came >= SOCKETS_MAX) return 1;
        greet(came, socket == gateways);
        continue;
      }
      if (events[at].events & EPOLLOUT) send_list(socket);
      if (events[at].events & ~EPOLLOUT) receive_lines(socket);
    }
  }
}
