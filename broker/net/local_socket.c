/* The shard's end of a socket pair travels to it as a cross-shard message. */
#include "broker/net/local_socket.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/memory.h"
#include "broker/net/connection.h"
#include "broker/net/transport.h"

struct local_socket {
    struct mail mail;
    const struct listener *listener;
    int fd;
    bool is_service;
    char *user;   /* null: ANONYMOUS */
    char *groups; /* null: none */
    char address[CONNECTION_ADDRESS_BYTES];
};

bool local_socket_listener(const struct broker *broker, struct listener *listener)
{
    const struct listener *chosen = NULL;
    for (int i = 0; i < broker->listeners.count; i++) {
        const struct listener *at = &broker->listeners.items[i];
        if (!at->is_controller && at->advertised_host.data != NULL &&
            (chosen == NULL || at->is_inter_broker)) {
            chosen = at;
        }
    }
    if (chosen != NULL) {
        *listener = *chosen;
        listener->security = NULL;
        listener->is_inter_broker = false;
    }
    return chosen != NULL;
}

static void socket_arrived(struct shard *shard, struct mail *mail)
{
    struct local_socket *local = container_of(mail, struct local_socket, mail);
    if (atomic_load(&shard->broker->closing)) {
        close(local->fd);
        free(local->user);
    } else {
        struct connection *connection = connection_open(shard, transport_from_socket(local->fd),
                                                        local->listener, local->address);
        assert(local->listener->security == NULL && connection->principal == NULL);
        connection->counted = false; /* its opener has limits of its own */
        connection->principal = local->user;
        connection_set_groups(connection, view_text(local->groups));
        connection->is_local = true;
        connection->is_service = local->is_service;
    }
    free(local->groups);
    free(local);
}

int local_socket_open(struct shard *shard, const struct listener *listener,
                      const struct principal *principal)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0) {
        return -1;
    }
    const struct principal service = {VIEW_LITERAL("ottla"), VIEW_LITERAL("127.0.0.1:0")};
    struct local_socket *local = memory_new_zero(1, sizeof *local);
    local->mail.run = socket_arrived;
    local->listener = listener;
    local->fd = ends[1];
    local->is_service = principal == NULL;
    principal = principal != NULL ? principal : &service;
    if (!view_is(principal->user, "ANONYMOUS")) {
        local->user = view_copy_text(principal->user);
    }
    local->groups = principal->groups.length > 0 ? view_copy_text(principal->groups) : NULL;
    snprintf(local->address, sizeof local->address, "%.*s", VIEW_PRINT(principal->address));
    shard_post(shard, &local->mail);
    return ends[0];
}
