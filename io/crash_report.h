/* The report of a process that a fatal signal or an assert ends: the cause, its version and build
 * id, the thread and the stack. A report has no content of the memory or the registers, so it holds
 * no record or secret. It goes to the log, and to a file that the next start reports. */
#ifndef OTTLA_IO_CRASH_REPORT_H
#define OTTLA_IO_CRASH_REPORT_H

#include <stdint.h>

#define CRASH_FILE "crash.report"            /* until a start has logged it */
#define CRASH_FILE_LOGGED "crash.report.old" /* from then on */

/* Handles the fatal signals that have no handler, such as a sanitizer's. `version` is a literal. */
void crash_report_install(const char *version);

/* Logs a new report in the directory, and leaves the next one there. The process owns it. */
void crash_report_use_directory(const char *directory);

/* The time of the directory's last crash in seconds since 1970, or 0. */
int64_t crash_report_last_time(void);

#endif
