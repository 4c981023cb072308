/* The table of tools. Packages make a link for each row; see `ottla --list-tools`. */
#include "cli/tools/tools.h"

#include <assert.h>
#include <string.h>

const struct tool tools[] = {
    {"kafka-topics", "TopicCommand", "Create, list, describe, alter and delete topics",
     kafka_topics_main},
    {0},
};

const struct tool *tools_find(const char *program)
{
    assert(program != NULL);
    const char *slash = strrchr(program, '/');
    const char *name = slash != NULL ? slash + 1 : program;
    for (const struct tool *tool = tools; tool->name != NULL; tool++) {
        size_t length = strlen(tool->name);
        if (strncmp(name, tool->name, length) == 0 &&
            (name[length] == '\0' || strcmp(name + length, ".sh") == 0)) {
            return tool;
        }
    }
    return NULL;
}
