/* An MBean stays from one scrape to the next, with the names of its attributes and the state of its
 * rates. Rates advance only at scrapes, so an idle node does no work for them. */
#include "features/http/metrics/jmx/exporter.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <uthash.h>

#include "base/memory.h"
#include "features/http/metrics/jmx/families.h"
#include "features/http/metrics/jmx/naming.h"
#include "io/clock.h"

enum { NAME_BYTES = 512, NUMBER_BYTES = 32, MINUTE_S = 60 };

struct attribute {
    struct attribute *next;
    const char *name;
    struct jmx_series series;
    uint64_t scrape; /* the last one that has reported it */
    double count;    /* of a rate, at that scrape */
    double whole;    /* of a ratio, whose part is the count */
    double rate;
    bool is_named;
};

/* Percentiles cover the time since the older copy. */
struct window {
    struct histogram older;
    struct histogram newer;
    double newer_s;
};

struct bean {
    UT_hash_handle hh;
    struct attribute *attributes;
    struct window *window; /* may be null */
    uint64_t scrape;
    double first_s;      /* its counters were 0 then, or later */
    bool is_one_of_many; /* it has keys beside type and name */
    bool is_excluded;
    char name[];
};

struct jmx_exporter {
    struct jmx_rules *rules;
    struct bean *beans;
    int bean_counts[2]; /* by is_excluded */
    struct bean *bean;  /* the selected one; null: it is left out */
    struct buffer samples;
    uint64_t scrape;
    double started_s;
    double previous_s; /* the time of the previous scrape */
    double now_s;
    double naming_ms[2]; /* CPU time of this scrape, by is_named */
    bool has_error;
    bool was_complete; /* the previous scrape */
};

static double seconds_now(void)
{
    return (double)clock_monotonic_ns() / 1e9;
}

struct jmx_exporter *jmx_exporter_new(struct jmx_rules *rules)
{
    struct jmx_exporter *exporter = memory_new_zero(1, sizeof *exporter);
    exporter->rules = rules;
    exporter->started_s = exporter->now_s = seconds_now();
    return exporter;
}

static void free_bean(struct bean *bean)
{
    for (struct attribute *at = bean->attributes, *next; at != NULL; at = next) {
        next = at->next;
        free(at->series.text);
        free(at);
    }
    free(bean->window);
    free(bean);
}

static void drop_unreported(struct jmx_exporter *exporter)
{
    struct bean *dropped = NULL;
    for (struct bean *bean = exporter->beans, *next; bean != NULL; bean = next) {
        next = bean->hh.next;
        if (bean->scrape != exporter->scrape) {
            assert(exporter->beans != NULL);
            HASH_DEL(exporter->beans, bean);
            exporter->bean_counts[bean->is_excluded]--;
            bean->hh.next = dropped;
            dropped = bean;
        }
    }
    for (struct bean *next; dropped != NULL; dropped = next) {
        next = dropped->hh.next;
        free_bean(dropped);
    }
}

void jmx_exporter_free(struct jmx_exporter *exporter)
{
    if (exporter != NULL) {
        exporter->scrape++;
        drop_unreported(exporter);
        jmx_rules_free(exporter->rules);
        free(exporter);
    }
}

void jmx_begin(struct jmx_exporter *exporter)
{
    assert(exporter->samples.length == 0);
    exporter->scrape++;
    exporter->previous_s = exporter->now_s;
    exporter->now_s = seconds_now();
    exporter->naming_ms[false] = exporter->naming_ms[true] = 0;
    exporter->was_complete = !exporter->has_error;
    exporter->has_error = false;
}

double jmx_age_s(const struct jmx_exporter *exporter)
{
    return exporter->now_s - exporter->started_s;
}

static double cpu_ms(void)
{
    struct timespec time = {0};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return (double)time.tv_sec * 1e3 + (double)time.tv_nsec / 1e6;
}

/* Null at a limit. An excluded MBean stays too, so that the filters see it only once. */
static struct bean *add_bean(struct jmx_exporter *exporter, const char *name)
{
    bool is_of_topic = strstr(name, ",topic=") != NULL;
    if (is_of_topic && exporter->naming_ms[false] >= JMX_MAX_NAMING_MS) {
        exporter->has_error = true;
        return NULL;
    }
    exporter->naming_ms[false] -= cpu_ms();
    bool is_excluded = !jmx_rules_include(exporter->rules, name, NULL);
    exporter->naming_ms[false] += cpu_ms();
    if (is_of_topic && exporter->bean_counts[is_excluded] >= JMX_MAX_TOPIC_BEANS) {
        exporter->has_error |= !is_excluded;
        return NULL;
    }
    struct bean *bean = memory_new_zero(1, sizeof *bean + strlen(name) + 1);
    memcpy(bean->name, name, strlen(name) + 1);
    bean->first_s =
        exporter->was_complete && is_of_topic ? exporter->previous_s : exporter->started_s;
    bean->is_one_of_many = strchr(name, ',') != strrchr(name, ',');
    bean->is_excluded = is_excluded;
    HASH_ADD_KEYPTR(hh, exporter->beans, bean->name, strlen(name), bean);
    exporter->bean_counts[is_excluded]++;
    return bean;
}

void jmx_bean(struct jmx_exporter *exporter, const char *format, ...)
{
    char name[NAME_BYTES];
    struct bean *bean;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(name, sizeof name, format, arguments);
    va_end(arguments);
    HASH_FIND_STR(exporter->beans, name, bean);
    bean = bean != NULL ? bean : add_bean(exporter, name);
    exporter->bean = bean != NULL && !bean->is_excluded ? bean : NULL;
    if (bean != NULL) {
        bean->scrape = exporter->scrape;
    }
}

/* Null if the attribute is not to be reported. */
static struct attribute *attribute_of(struct jmx_exporter *exporter, const char *name)
{
    struct bean *bean = exporter->bean;
    if (bean == NULL) {
        return NULL;
    }
    struct attribute *attribute = bean->attributes;
    while (attribute != NULL && strcmp(attribute->name, name) != 0) {
        attribute = attribute->next;
    }
    if (attribute == NULL) {
        attribute = memory_new(sizeof *attribute);
        *attribute = (struct attribute){bean->attributes, name};
        bean->attributes = attribute;
    }
    return attribute->scrape != exporter->scrape ? attribute : NULL;
}

/* A rule may match only certain values, such as a broker's state. So the few single MBeans are
 * named again in each scrape. `text` is null for a number. */
static void report(struct jmx_exporter *exporter, struct attribute *attribute, double number,
                   const char *text)
{
    if (attribute == NULL) {
        return;
    }
    struct jmx_series *series = &attribute->series;
    const struct bean *bean = exporter->bean;
    attribute->scrape = exporter->scrape;
    if (!series->is_stable || !bean->is_one_of_many) {
        char digits[NUMBER_BYTES];
        double *spent_ms = &exporter->naming_ms[attribute->is_named];
        if (bean->is_one_of_many && *spent_ms >= JMX_MAX_NAMING_MS) {
            exporter->has_error = true;
            return;
        }
        snprintf(digits, sizeof digits, "%.17g", number);
        free(series->text);
        *spent_ms -= cpu_ms();
        *series = jmx_name(exporter->rules, (struct jmx_attribute){bean->name, attribute->name,
                                                                   text != NULL ? text : digits});
        *spent_ms += cpu_ms();
        attribute->is_named = true;
    }
    exporter->has_error |= series->has_failed;
    if (series->text != NULL && (text == NULL || series->has_value)) {
        const struct jmx_sample sample = {series->text,
                                          series->rule,
                                          bean->name,
                                          attribute->name,
                                          (series->has_value ? series->value : number) *
                                              series->rule->factor,
                                          exporter->samples.length};
        buffer_append(&exporter->samples, &sample, sizeof sample);
    }
}

void jmx_number(struct jmx_exporter *exporter, const char *name, double value)
{
    report(exporter, attribute_of(exporter, name), value, NULL);
}

void jmx_text(struct jmx_exporter *exporter, const char *name, const char *value)
{
    report(exporter, attribute_of(exporter, name), 0, value);
}

/* exp(-x) as (1 + x/n)^-n, which spares every node the loading of libm. */
static double decay(double x)
{
    enum { SQUARINGS = 16 };
    double power = 1 / (1 + x / (1 << SQUARINGS));
    for (int i = 0; i < SQUARINGS; i++) {
        power *= power;
    }
    return power;
}

/* An exponentially weighted moving average; with a period of 0, the mean. A counter falls
 * when its topic is created again. */
static void report_average(struct jmx_exporter *exporter, const char *name, double count,
                           double period_s)
{
    struct attribute *attribute = attribute_of(exporter, name);
    if (attribute == NULL) {
        return;
    }
    bool is_mean = period_s == 0 || attribute->scrape == 0;
    double elapsed_s = exporter->now_s - (is_mean ? exporter->bean->first_s : exporter->previous_s);
    if (elapsed_s > 0) {
        double rate = (is_mean                    ? count
                       : count > attribute->count ? count - attribute->count
                                                  : 0) /
                      elapsed_s;
        attribute->rate =
            is_mean ? rate : rate + (attribute->rate - rate) * decay(elapsed_s / period_s);
        attribute->count = count;
    }
    report(exporter, attribute, attribute->rate, NULL);
}

void jmx_rate(struct jmx_exporter *exporter, const char *name, double count)
{
    report_average(exporter, name, count, MINUTE_S);
}

void jmx_ratio(struct jmx_exporter *exporter, const char *name, double part, double whole)
{
    struct attribute *attribute = attribute_of(exporter, name);
    if (attribute == NULL) {
        return;
    }
    if (whole > attribute->whole) {
        attribute->rate = (part - attribute->count) / (whole - attribute->whole);
        attribute->count = part;
        attribute->whole = whole;
    }
    report(exporter, attribute, attribute->rate, NULL);
}

void jmx_meter(struct jmx_exporter *exporter, double count, double unit_s)
{
    jmx_number(exporter, "Count", count);
    report_average(exporter, "MeanRate", count * unit_s, 0);
    report_average(exporter, "OneMinuteRate", count * unit_s, MINUTE_S);
    report_average(exporter, "FiveMinuteRate", count * unit_s, 5 * MINUTE_S);
    report_average(exporter, "FifteenMinuteRate", count * unit_s, 15 * MINUTE_S);
}

void jmx_quantile(struct jmx_exporter *exporter, const char *name,
                  const struct histogram *histogram, double quantile)
{
    struct bean *bean = exporter->bean;
    if (bean == NULL) {
        return;
    }
    bean->window = bean->window != NULL ? bean->window : memory_new_zero(1, sizeof *bean->window);
    if (exporter->now_s - bean->window->newer_s >= MINUTE_S) {
        *bean->window = (struct window){bean->window->newer, *histogram, exporter->now_s};
    }
    jmx_number(exporter, name,
               histogram_quantile_us(histogram, &bean->window->older, quantile) / 1e3);
}

void jmx_histogram(struct jmx_exporter *exporter, const struct histogram *histogram)
{
    double count = (double)histogram_count(histogram);
    jmx_number(exporter, "Count", count);
    jmx_number(exporter, "Mean", count > 0 ? (double)histogram->sum_us / 1e3 / count : 0);
    jmx_quantile(exporter, "50thPercentile", histogram, 0.5);
    jmx_quantile(exporter, "75thPercentile", histogram, 0.75);
    jmx_quantile(exporter, "95thPercentile", histogram, 0.95);
    jmx_quantile(exporter, "98thPercentile", histogram, 0.98);
    jmx_quantile(exporter, "99thPercentile", histogram, 0.99);
    jmx_quantile(exporter, "999thPercentile", histogram, 0.999);
}

void jmx_end(struct jmx_exporter *exporter, struct exposition *out)
{
    metric_gauge(out, "jmx_scrape_error", exporter->has_error,
                 "1 if this scrape lacks series because of a limit.");
    metric_gauge(out, "jmx_scrape_duration_seconds", seconds_now() - exporter->now_s,
                 "The time spent on the rules.");
    jmx_write_families(out, (struct jmx_sample *)(void *)exporter->samples.data,
                       exporter->samples.length / sizeof(struct jmx_sample),
                       exporter->rules->is_release_1);
    buffer_free(&exporter->samples);
    exporter->bean = NULL;
    drop_unreported(exporter);
}
