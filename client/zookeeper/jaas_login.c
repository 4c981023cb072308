/* ZooKeeper's client takes the options username and password of any login module. */
#include "client/zookeeper/jaas_login.h"

#include <unistd.h>

#include "security/jaas.h"

void zookeeper_take_jaas_login(struct arena *arena, struct zookeeper *session)
{
    const struct java_property *options = java_options_read(environ, true, arena);
    const char *path = java_options_jaas_file(options, arena);
    const char *section = java_options_value(options, "zookeeper.sasl.clientconfig");
    const struct jaas_entry *entry = NULL;
    struct security_failure failure;
    const char *text = NULL;
    if (path == NULL || props_read_text(arena, path, &text) != NULL ||
        !jaas_parse_file(view_text(text), arena, &entry, &failure)) {
        return;
    }
    entry = jaas_section(entry, section != NULL ? section : "Client", options, arena);
    for (; entry != NULL && session->user == NULL; entry = entry->next) {
        if (jaas_option(entry, "password") != NULL) {
            session->user = jaas_option(entry, "username");
            session->password = jaas_option(entry, "password");
        }
    }
}
