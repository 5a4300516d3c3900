// Carries IPv4 packets between nodes over links with a delay, a rate and a queue. country.py runs it.
//
//     links TUN VOTERS [ROUND_TRIP_MS KBIT]..
//
// There is one pair of numbers for each node, from node 1 on. A packet takes the link of the node with the higher number, except that
// each pair of voters has its own. Node N has the local address 10.0.0.N, and the others reach it as 10.1.0.N, which is routed to TUN.
// A packet returns from there with these two prefixes swapped, which leaves its checksums valid.

#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { NODES = 64, MTU = 1500, SOURCE = 12, DESTINATION = 16 };

// A link drops a packet that would wait longer than this many seconds.
static const double QUEUE = 0.2;

struct packet {
    struct packet *next;
    double arrives;
    int length;
    unsigned char bytes[MTU];
};

// One direction of a link.
struct link {
    struct packet *first, *last;
    double free_at;
};

static struct link links[NODES * NODES];
static double delays[NODES], rates[NODES];

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

// Returns false if the packet is dropped.
static int enqueue(struct packet *packet, int voters, int nodes) {
    int from = packet->bytes[SOURCE + 3], to = packet->bytes[DESTINATION + 3], owner = from > to ? from : to;
    if (packet->length < 20 || packet->bytes[0] >> 4 != 4 || owner == 0 || owner > nodes) return 0;
    struct link *link = &links[owner <= voters ? from * NODES + to : from == owner ? from * NODES : to];
    double time = now(), starts = link->free_at > time ? link->free_at : time;
    if (starts - time > QUEUE) return 0;
    link->free_at = starts + packet->length / rates[owner];
    packet->arrives = link->free_at + delays[owner];
    packet->bytes[SOURCE + 1] = 1;
    packet->bytes[DESTINATION + 1] = 0;
    packet->next = NULL;
    *(link->first ? &link->last->next : &link->first) = packet;
    link->last = packet;
    return 1;
}

// Delivers the packets that are due, and returns the seconds until the next one.
static double deliver(int tun, int voters, int nodes) {
    double time = now(), next = time + 0.5;
    for (int from = 0; from <= nodes; from++) {
        for (int to = 0; to <= (from == 0 ? nodes : from <= voters ? voters : 0); to++) {
            struct link *link = &links[from * NODES + to];
            for (struct packet *packet; (packet = link->first) && packet->arrives <= time; free(packet)) {
                if (write(tun, packet->bytes, packet->length) < 0) perror("links: write");
                link->first = packet->next;
            }
            if (link->first && link->first->arrives < next) next = link->first->arrives;
        }
    }
    return next - time;
}

int main(int count, char **arguments) {
    int nodes = (count - 3) / 2, tun = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    if (nodes < 1 || nodes >= NODES) return fprintf(stderr, "links: wrong arguments\n"), 2;
    strncpy(request.ifr_name, arguments[1], IFNAMSIZ - 1);
    if (tun < 0 || ioctl(tun, TUNSETIFF, &request) < 0) return perror("links"), 1;
    for (int node = 1; node <= nodes; node++) {
        delays[node] = atof(arguments[2 * node + 1]) / 2000;
        rates[node] = atof(arguments[2 * node + 2]) * 125;
    }
    for (int voters = atoi(arguments[2]);;) {
        struct pollfd readable = {.fd = tun, .events = POLLIN};
        ppoll(&readable, 1, &(struct timespec){.tv_nsec = deliver(tun, voters, nodes) * 1e9}, NULL);
        for (int batch = 0; batch < 64; batch++) {
            struct packet *packet = malloc(sizeof *packet);
            int length = packet->length = read(tun, packet->bytes, MTU);
            if (length <= 0 || !enqueue(packet, voters, nodes)) free(packet);
            if (length <= 0) break;
        }
    }
}
