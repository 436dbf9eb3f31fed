// usage: load PORT CONNECTIONS SECONDS WAIT(0|1) set|get
//
// Redis protocol, closed loop, one request in flight on each connection. 100,000 keys of 16 bytes,
// values of 100. With WAIT, each SET is followed by `WAIT 1 0`, and both answers are awaited.
// Prints: ops/s p50 p99 (us) errors.
#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

typedef struct {
    int fd, lines;
    double at;
} Conn;
static char value[101], wait_args[] = "*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n";
static unsigned long seed = 88172645463325252ul;
static int wait_one, reads;

static double now(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1e6 + t.tv_nsec / 1e3;
}
static int ascending(const void *a, const void *b) {
    float x = *(const float *)a, y = *(const float *)b;
    return (x > y) - (x < y);
}

static void ask(Conn *c) {
    char line[512];
    seed ^= seed << 13;
    seed ^= seed >> 7;
    seed ^= seed << 17;
    int n = reads ? sprintf(line, "*2\r\n$3\r\nGET\r\n$16\r\nkey:%012lu\r\n", seed % 100000)
                  : sprintf(line, "*3\r\n$3\r\nSET\r\n$16\r\nkey:%012lu\r\n$100\r\n%s\r\n%s",
                            seed % 100000, value, wait_one ? wait_args : "");
    c->at = now();
    c->lines = reads || wait_one ? 2 : 1;
    if (write(c->fd, line, n) != n) {
        perror("write");
        exit(1);
    }
}

int main(int argc, char **argv) {
    if (argc != 6) {
        fprintf(stderr, "usage: load PORT CONNECTIONS SECONDS WAIT set|get\n");
        return 2;
    }
    int count = atoi(argv[2]), poll = epoll_create1(0);
    double seconds = atof(argv[3]);
    wait_one = atoi(argv[4]);
    reads = !strcmp(argv[5], "get");
    memset(value, 'x', 100);
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(atoi(argv[1]))};
    inet_pton(AF_INET, "127.0.0.1", &to.sin_addr);
    Conn *conns = calloc(count, sizeof *conns);
    size_t done = 0, room = 20000000;
    float *took = malloc(room * sizeof *took);
    long errors = 0;
    for (int i = 0; i < count; i++) {
        int one = 1;
        conns[i].fd = socket(AF_INET, SOCK_STREAM, 0);
        setsockopt(conns[i].fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
        if (connect(conns[i].fd, (struct sockaddr *)&to, sizeof to)) {
            perror("connect");
            return 1;
        }
        struct epoll_event e = {.events = EPOLLIN, .data.ptr = &conns[i]};
        epoll_ctl(poll, EPOLL_CTL_ADD, conns[i].fd, &e);
    }
    // The clock starts when every connection has had an answer: some servers accept many
    // connections late.
    int waiting = count;
    double start = 0, end = now() + 20e6;
    for (int i = 0; i < count; i++)
        ask(&conns[i]);
    while (now() < end && done < room - count) {
        struct epoll_event events[256];
        int n = epoll_wait(poll, events, 256, 100);
        for (int i = 0; i < n; i++) {
            Conn *c = events[i].data.ptr;
            char answer[4096];
            int got = read(c->fd, answer, sizeof answer);
            if (got <= 0) {
                fprintf(stderr, "closed\n");
                return 1;
            }
            if (answer[0] == '-')
                errors++;
            if (reads && !strncmp(answer, "$-1", 3))
                c->lines = 1;
            for (int k = 0; k < got; k++)
                c->lines -= answer[k] == '\n';
            if (c->lines <= 0 && waiting) {
                if (--waiting)
                    continue;
                start = now();
                end = start + seconds * 1e6;
                for (int k = 0; k < count; k++)
                    ask(&conns[k]);
            } else if (c->lines <= 0) {
                took[done++] = now() - c->at;
                ask(c);
            }
        }
    }
    if (waiting) {
        fprintf(stderr, "%d connections had no answer in 20 s\n", waiting);
        return 1;
    }
    double passed = (now() - start) / 1e6;
    qsort(took, done, sizeof *took, ascending);
    printf("%.0f %.0f %.0f %ld\n", done / passed, done ? took[done / 2] : 0,
           done ? took[done * 99 / 100] : 0, errors);
}
