/* SIGINT, SIGTERM and SIGHUP as a descriptor, for tools that must finish their work first. */
#ifndef OTTLA_CLIENT_UTIL_INTERRUPT_H
#define OTTLA_CLIENT_UTIL_INTERRUPT_H

/* Blocks the signals and ignores SIGPIPE. Returns a descriptor that is readable while a signal is
 * pending; -1 if there is no descriptor left, and the signals then end the process as usual. */
int interrupt_open(void);

/* Consumes a pending signal and returns a shell's exit code for it; 0 if there is none. */
int interrupt_take(int fd);

#endif
