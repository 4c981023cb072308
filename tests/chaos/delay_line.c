/* delay_line DELAY_US NAME NAME: creates two tap devices, and passes each frame from one to the
 * other after the delay. It prints a line when the devices exist, and ends with its standard input.
 *
 * The devices take TCP's large segments without checksums, so one frame carries up to 64 KiB. */
#include <errno.h>
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { MAX_FRAME_BYTES = 66 * 1024, MAX_FRAMES = 1 << 17, SECOND_NS = 1000 * 1000 * 1000 };

struct frame {
    long due_ns;
    int to;
    size_t length;
    char *bytes;
};

/* Both directions have the same delay, so one ring keeps all frames in the order of their times. */
static struct frame frames[MAX_FRAMES];
static size_t received;
static size_t sent;

static long now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * SECOND_NS + now.tv_nsec;
}

static int create_tap(const char *name)
{
    struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR};
    snprintf(request.ifr_name, sizeof request.ifr_name, "%s", name);
    int tap = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
    if (tap < 0 || ioctl(tap, TUNSETIFF, &request) != 0 ||
        ioctl(tap, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO6) != 0) {
        perror("delay_line");
        exit(1);
    }
    return tap;
}

/* Queues one frame, or drops it if the ring is full. */
static void receive(int from, int to, long delay_ns)
{
    static char buffer[MAX_FRAME_BYTES];
    ssize_t length = read(from, buffer, sizeof buffer);
    if (length <= 0 || received - sent == MAX_FRAMES) {
        return;
    }
    char *bytes = malloc((size_t)length);
    if (bytes == NULL) {
        abort();
    }
    memcpy(bytes, buffer, (size_t)length);
    frames[received++ % MAX_FRAMES] =
        (struct frame){now_ns() + delay_ns, to, (size_t)length, bytes};
}

/* Returns the time until the next frame is due. */
static long send_due_frames(void)
{
    for (; sent < received; sent++) {
        struct frame *frame = &frames[sent % MAX_FRAMES];
        long wait_ns = frame->due_ns - now_ns();
        if (wait_ns > 0) {
            return wait_ns;
        }
        /* EIO: the device is not up yet. */
        if (write(frame->to, frame->bytes, frame->length) < 0 && errno != EIO) {
            perror("delay_line: lost a frame");
        }
        free(frame->bytes);
    }
    return SECOND_NS;
}

int main(int count, char **arguments)
{
    if (count != 4) {
        fprintf(stderr, "usage: delay_line DELAY_US NAME NAME\n");
        return 2;
    }
    long delay_ns = strtol(arguments[1], NULL, 10) * 1000;
    struct pollfd inputs[] = {{create_tap(arguments[2]), POLLIN, 0},
                              {create_tap(arguments[3]), POLLIN, 0},
                              {STDIN_FILENO, POLLIN, 0}};
    puts("ready");
    fflush(stdout);
    while (inputs[2].revents == 0) {
        long wait_ns = send_due_frames();
        const struct timespec wait = {wait_ns / SECOND_NS, wait_ns % SECOND_NS};
        if (ppoll(inputs, 3, &wait, NULL) < 0) {
            perror("delay_line");
            return 1;
        }
        for (int side = 0; side < 2; side++) {
            if (inputs[side].revents != 0) {
                receive(inputs[side].fd, inputs[1 - side].fd, delay_ns);
            }
        }
    }
    return 0;
}
