/* The commit that the program was built from. */
#ifndef OTTLA_CLI_BUILD_COMMIT_H
#define OTTLA_CLI_BUILD_COMMIT_H

/* Eight hex digits, or empty if the commit is unknown. The size is fixed so that the commit changes
 * no address in the program. */
extern const char build_commit[9];

#endif
