/* The process's metrics, with the names of Prometheus's client libraries. A figure that /proc
 * does not give is left out. */
#include "features/http/metrics/render.h"

#include <dirent.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "broker/diagnostics/health.h"
#include "broker/version.h"
#include "io/crash_report.h"
#include "io/log_output.h"
#include "io/process.h"
#include "io/service_memory.h"

static double count_open_files(void)
{
    struct stat info;
    if (stat("/proc/self/fd", &info) == 0 && info.st_size > 0) {
        return (double)info.st_size; /* from Linux 6.2 on */
    }
    DIR *directory = opendir("/proc/self/fd");
    if (directory == NULL) {
        return -1;
    }
    double count = -3; /* ".", ".." and the directory's own descriptor */
    while (readdir(directory) != NULL) {
        count++;
    }
    closedir(directory);
    return count;
}

static void known_gauge(struct exposition *out, const char *name, double value, const char *help)
{
    if (value >= 0) {
        metric_gauge(out, name, value, help);
    }
}

static double seconds_of(struct timeval value)
{
    return (double)value.tv_sec + (double)value.tv_usec / 1e6;
}

void render_process(struct exposition *out, int64_t started_wall_ms)
{
    struct rusage usage = {0};
    struct rlimit files = {0};
    getrusage(RUSAGE_SELF, &usage);
    getrlimit(RLIMIT_NOFILE, &files);
    metric_family(out, "ottla_build_info", METRIC_GAUGE, "The version of this node.");
    metric_sample(out, VIEW_LITERAL("version=\"" OTTLA_VERSION "\""), 1);
    metric_counter(out, "process_cpu_seconds_total",
                   seconds_of(usage.ru_utime) + seconds_of(usage.ru_stime),
                   "User and system CPU time.");
    known_gauge(out, "process_resident_memory_bytes", (double)process_resident_bytes(),
                "Resident memory.");
    known_gauge(out, "process_virtual_memory_bytes",
                (double)process_number("/proc/self/status", "VmSize:") * 1024, "Virtual memory.");
    known_gauge(out, "process_open_fds", count_open_files(), "Open file descriptors.");
    metric_gauge(out, "process_max_fds", (double)files.rlim_cur, "The limit on open files.");
    metric_gauge(out, "process_start_time_seconds", (double)started_wall_ms / 1000,
                 "The start of the process, in seconds since 1970.");
    metric_gauge(out, "ottla_last_crash_timestamp_seconds", (double)crash_report_last_time(),
                 "When a fatal signal or an assert last ended this node; 0 if none has.");
    metric_counter(out, "ottla_log_dropped_lines_total", (double)log_output_dropped(),
                   "Log lines that standard error did not take in time, or failed to write.");
}

void render_readiness(struct exposition *out, const struct broker *broker)
{
    metric_gauge(out, "ottla_ready", health_unready_reason(broker) == NULL,
                 "1 if /health/ready returns 200.");
}

void render_service_memory(struct exposition *out, const struct service_memory *memory)
{
    static const char *const labels[MEMORY_SERVICES] = {
        [MEMORY_HTTP_API] = "service=\"http_api\"",
        [MEMORY_REGISTRY] = "service=\"schema_registry\"",
        [MEMORY_REST_PROXY] = "service=\"rest_proxy\"",
        [MEMORY_MQTT] = "service=\"mqtt\"",
        [MEMORY_REMOTE] = "service=\"remote_store\"",
        [MEMORY_MIRROR] = "service=\"mirror\""};
    metric_family(out, "ottla_service_memory_bytes", METRIC_GAUGE,
                  "The memory that each service holds of their shared part of ottla.memory.bytes.");
    for (enum memory_service service = 0; service < MEMORY_SERVICES; service++) {
        metric_sample(out, view_text(labels[service]),
                      (int64_t)service_memory_used(memory, service));
    }
}

void render_disk_traffic(struct exposition *out)
{
    known_gauge(out, "kafka_server_kafkaserver_linux_disk_read_bytes",
                (double)process_number("/proc/self/io", "read_bytes:"),
                "Bytes read from disk since the start.");
    known_gauge(out, "kafka_server_kafkaserver_linux_disk_write_bytes",
                (double)process_number("/proc/self/io", "write_bytes:"),
                "Bytes written to disk since the start.");
}
