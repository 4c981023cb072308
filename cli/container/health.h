/* The image's health check. A start script may configure the broker through variables that the
 * check cannot see, so the broker publishes its address in a file. */
#ifndef OTTLA_CLI_CONTAINER_HEALTH_H
#define OTTLA_CLI_CONTAINER_HEALTH_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/view.h"

/* Marks the broker as starting. Returns the file's descriptor, or -1 with a warning. */
int health_begin(const char *root);

/* Whether a broker of this container has called health_begin and still runs. */
bool health_has_begun(const char *root);

/* The path of that file, or with a suffix of another that lasts until the container stops. */
void health_state_path(const char *root, const char *suffix, char path[PATH_MAX]);

/* Marks the broker as ready at this address. Does nothing for the descriptor -1. */
void health_publish(int file, struct view host, uint16_t port, bool is_secured);

/* Marks the broker as not ready again. Does nothing for the descriptor -1. */
void health_withdraw(int file);

/* Prints the state and returns the exit code: 0 when the broker is ready and responds, or when the
 * container runs a tool and no broker; else 1. */
int health_check(const char *root);

#endif
