/* The seccomp allow-list. generate_filter.py has the calls; any other fails with ENOSYS. */
#ifndef OTTLA_SERVER_HARDENING_SECCOMP_H
#define OTTLA_SERVER_HARDENING_SECCOMP_H

#include <linux/filter.h>

/* Generated; empty on an architecture without a list. */
extern const struct sock_fprog seccomp_program;

/* Sets no-new-privileges and filters all threads, also later ones, for good. Returns an errno
 * value. */
int seccomp_install(void);

#endif
