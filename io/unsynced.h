/* The switch with which `ottla dev` runs in a temporary directory without waiting for the disk. */
#ifndef OTTLA_IO_UNSYNCED_H
#define OTTLA_IO_UNSYNCED_H

/* From now on, the syncs of io/file.h do nothing, and all writes go to the page cache. Data then
 * survives the process, but not the machine. Call it before the first thread starts. */
void file_skip_syncs(void);

#endif
