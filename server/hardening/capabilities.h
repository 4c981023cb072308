/* Drops the process's capabilities, except those that its configuration cannot do without. */
#ifndef OTTLA_SERVER_HARDENING_CAPABILITIES_H
#define OTTLA_SERVER_HARDENING_CAPABILITIES_H

struct config;

/* Call it before any thread starts: capabilities belong to a thread. It keeps CAP_NET_BIND_SERVICE
 * for a privileged port, and those that override file permissions for files of another user, and
 * logs each with its remedy. */
void capabilities_drop(const struct config *config);

#endif
