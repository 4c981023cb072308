/* An OAuth client beside a provider on loopback, which the test's own thread plays. The wall clock
 * moves only when the test sets it, so no delay lets a token expire. */
#include <arpa/inet.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/log.h"
#include "io/clock.h"
#include "security/oauth/client.h"
#include "tests/unit/runner.h"

/* {"alg":"none"}, and {"exp":2} or {"exp":9999} */
#define SHORT_TOKEN "eyJhbGciOiJub25lIn0.eyJleHAiOjJ9."
#define LONG_TOKEN "eyJhbGciOiJub25lIn0.eyJleHAiOjk5OTl9."

enum { SHORT_EXPIRY_MS = 2000, TEXT_BYTES = 1024, TIMEOUT_S = 60 };

static atomic_llong wall_ms;
static char url[TEXT_BYTES];
static int listener;
static struct sasl_provider *client;

int64_t clock_wall_ms(void)
{
    return wall_ms;
}

uint64_t clock_monotonic_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

uint64_t clock_monotonic_ms(void)
{
    return clock_monotonic_ns() / 1000000;
}

/* No request times out before the test does, and none is retried. */
static struct sasl_setting find(const struct sasl_settings *settings, const char *key)
{
    const char *const values[][2] = {{"sasl.oauthbearer.token.endpoint.url", url},
                                     {"sasl.oauthbearer.client.credentials.client.id", "a"},
                                     {"sasl.oauthbearer.client.credentials.client.secret", "b"},
                                     {"sasl.login.read.timeout.ms", "600000"},
                                     {"sasl.login.retry.backoff.max.ms", "0"}};
    (void)settings;
    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        if (strcmp(key, values[i][0]) == 0) {
            return (struct sasl_setting){key, values[i][1]};
        }
    }
    return (struct sasl_setting){key, NULL};
}

/* Returns the connection of the next request, which has been read. */
static int take_request(void)
{
    char text[TEXT_BYTES] = "";
    int connection = accept(listener, NULL, NULL);
    for (size_t length = 0; strstr(text, "=client_credentials") == NULL;) {
        ssize_t count = read(connection, text + length, sizeof text - 1 - length);
        ck_assert_int_gt(count, 0);
        length += (size_t)count;
    }
    return connection;
}

static void respond(int connection, int status, const char *token)
{
    ck_assert_int_gt(
        dprintf(connection, "HTTP/1.0 %d X\r\n\r\n{\"access_token\":\"%s\"}", status, token), 0);
    close(connection);
}

/* Writes the first message of a login, or its failure, to `text`. */
static void *log_in(void *text)
{
    struct sasl_exchange *exchange = client->begin(client, "host");
    struct buffer output = {0};
    (void)exchange->step(exchange, VIEW_NULL, &output);
    (void)snprintf(text, TEXT_BYTES, "%.*s%s", VIEW_PRINT(buffer_view(&output)),
                   exchange->failure.text);
    buffer_free(&output);
    sasl_exchange_free(exchange);
    return NULL;
}

static void expect_login(const char *part)
{
    char text[TEXT_BYTES];
    log_in(text);
    ck_assert_msg(strstr(text, part) != NULL, "%s", text);
}

/* A login that causes a request, which gets this response. */
static void expect_fetch(int status, const char *token, const char *part)
{
    char text[TEXT_BYTES];
    pthread_t thread;
    ck_assert_int_eq(pthread_create(&thread, NULL, log_in, text), 0);
    respond(take_request(), status, token);
    pthread_join(thread, NULL);
    ck_assert_msg(strstr(text, part) != NULL, "%s", text);
}

static void set_up(void)
{
    struct sockaddr_in address = {AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof address;
    struct security_failure failure;
    log_set_level(LOG_OFF);
    wall_ms = 0;
    listener = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert(bind(listener, (struct sockaddr *)&address, size) == 0 && listen(listener, 1) == 0 &&
              getsockname(listener, (struct sockaddr *)&address, &size) == 0);
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%d", ntohs(address.sin_port));
    client = oauth_client_open(&(struct sasl_settings){find, NULL, "JAAS"}, &failure);
    ck_assert_msg(client != NULL, "%s", failure.text);
    expect_fetch(200, SHORT_TOKEN, SHORT_TOKEN);
}

static void tear_down(void)
{
    sasl_provider_free(client);
    close(listener);
}

START_TEST(a_valid_token_outlasts_a_hung_and_a_failed_refresh)
{
    int hung = take_request();
    wall_ms = SHORT_EXPIRY_MS - 1;
    expect_login(SHORT_TOKEN);
    wall_ms = 0;
    respond(hung, 503, "");
    hung = take_request();
    expect_login(SHORT_TOKEN);
    client->cancel(client);
    wall_ms = SHORT_EXPIRY_MS;
    expect_login("stopping");
    ck_assert_int_eq(read(hung, &(char){0}, 1), 0);
    close(hung);
}
END_TEST

START_TEST(an_expired_token_is_not_sent)
{
    wall_ms = SHORT_EXPIRY_MS;
    expect_fetch(200, LONG_TOKEN, LONG_TOKEN);
    expect_login(LONG_TOKEN);
    wall_ms = INT32_MAX;
    expect_fetch(401, "", "HTTP status 401");
    expect_fetch(200, "opaque", "opaque");
    expect_fetch(200, "another", "another");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("token_refresh");
    TCase *tests = tcase_create("all");
    tcase_set_timeout(tests, TIMEOUT_S);
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_test(tests, a_valid_token_outlasts_a_hung_and_a_failed_refresh);
    tcase_add_test(tests, an_expired_token_is_not_sent);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
