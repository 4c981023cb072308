/* The keys of Confluent's registry that a process of cli/service/ does not read itself. */
#include "cli/registry/command.h"

#include "cli/service/process.h"
#include "schema/util/collections.h"
#include "features/registry/registry.h"

static const char usage[] =
    "usage: ottla schema-registry [schema-registry.properties]\n"
    "Runs only the Schema Registry, against Ottla or Kafka. The variable SCHEMA_REGISTRY_X_Y\n"
    "sets the key x.y. kafkastore.bootstrap.servers or kafkastore.connection.url is required;\n"
    "listeners defaults to http://0.0.0.0:8081. See docs/guide/schemas.md.\n";

static const char *read_registry(struct service_process *process,
                                 struct registry_settings *settings)
{
    struct arena *arena = &process->arena;
    struct props *props = &process->props;
    settings->topic = service_take(process, "kafkastore.topic", settings->topic);
    settings->group = service_take(process, "schema.registry.group.id", settings->group);
    settings->level = text_upper(
        arena, service_take(process, "schema.compatibility.level",
                            service_take(process, "avro.compatibility.level", settings->level)));
    bool validates = true;
    bool validates_defaults = false;
    bool is_set = service_take(process, "schema.validate.new.schemas", NULL) != NULL;
    const char *errors[] = {
        props_take_int(arena, props, "kafkastore.topic.replication.factor", 1,
                       &settings->replication_factor),
        props_take_int(arena, props, "schema.search.max.limit", 1, &settings->search_limit),
        props_take_bool(arena, props, "mode.mutability", &settings->is_mode_mutable),
        props_take_bool(arena, props, "schema.validate.new.schemas", &validates),
        props_take_bool(arena, props, "schema.providers.avro.validate.defaults",
                        &validates_defaults),
        props_take_bool(arena, props, "schema.validate.fields", &settings->validates_fields),
        word_index(registry_levels, settings->level) < 0
            ? "schema.compatibility.level is not a compatibility level"
            : NULL,
    };
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        if (errors[i] != NULL) {
            return errors[i];
        }
    }
    settings->strictness = !validates           ? CHECK_NOTHING
                           : is_set             ? CHECK_STRICTLY
                           : validates_defaults ? CHECK_DEFAULTS
                                                : CHECK_LENIENTLY;
    return settings->replication_factor > INT8_MAX
               ? "kafkastore.topic.replication.factor is above 127"
               : NULL;
}

static const char *open_registry(struct service_process *process)
{
    static const char *const prefixes[] = {"kafkastore.", NULL};
    struct registry_settings settings = registry_defaults;
    const char *error = read_registry(process, &settings);
    error = error != NULL ? error
                          : service_read_client(process, prefixes, "kafkastore.connection.url",
                                                "ottla-schema-registry");
    if (error == NULL && process->client.bootstrap.count > 0) {
        settings.client = &process->client;
        process->http.service = registry_new(&settings);
    }
    return error;
}

int registry_command_main(int count, char **words)
{
    static const struct service_kind kind = {.service = HTTP_SERVICE_REGISTRY,
                                             .api = &registry_api,
                                             .log = "registry",
                                             .usage = usage,
                                             .variable_prefix = "SCHEMA_REGISTRY_",
                                             .options_variable = "SCHEMA_REGISTRY_OPTS",
                                             .default_port = "8081",
                                             .open_risk = "change schemas",
                                             .open = open_registry};
    return service_main(&kind, count, words);
}
