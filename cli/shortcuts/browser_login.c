/* A request without the sign-in's state is from someone else, and does not end the wait. */
#include "cli/shortcuts/browser_login.h"

#include <arpa/inet.h>
#include <errno.h>
#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/keyvalq_struct.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/memory.h"
#include "cli/command/command.h"

enum { WAIT_S = 300, MAX_REQUEST_BYTES = 64 * 1024, PAGE_US = 100 * 1000 };

struct visit {
    const struct oidc *oidc;
    struct oidc_call *call;
    struct event_base *base;
    char redirect[sizeof "http://127.0.0.1:65535/callback"];
    json_t *start;
    json_t *tokens;
    bool is_over;
};

static const char *secret_of(const struct visit *visit, const char *name)
{
    return json_string_value(json_object_get(visit->start, name));
}

static void redeem(struct visit *visit, const struct evkeyvalq *query)
{
    const struct oidc_code code = {evhttp_find_header(query, "code"), visit->redirect,
                                   secret_of(visit, "verifier"), secret_of(visit, "nonce")};
    const char *error = evhttp_find_header(query, "error_description");
    error = error != NULL ? error : evhttp_find_header(query, "error");
    if (code.code != NULL) {
        visit->tokens = oidc_redeem(visit->oidc, &code, visit->call);
    } else {
        security_fail(&visit->call->failure, "the provider says: %s",
                      error != NULL ? error : "no code");
    }
    visit->is_over = true;
    event_base_loopexit(visit->base, &(struct timeval){.tv_usec = PAGE_US});
}

static void handle(struct evhttp_request *request, void *argument)
{
    struct visit *visit = argument;
    const char *text = evhttp_uri_get_query(evhttp_request_get_evhttp_uri(request));
    struct evkeyvalq query;
    bool is_ours =
        evhttp_parse_query_str(text != NULL ? text : "", &query) == 0 && !visit->is_over &&
        view_is(view_text(evhttp_find_header(&query, "state")), secret_of(visit, "state"));
    if (is_ours) {
        redeem(visit, &query);
    }
    evhttp_clear_headers(&query);
    bool is_done = is_ours && visit->tokens != NULL;
    evhttp_add_header(evhttp_request_get_output_headers(request), "Content-Type", "text/plain");
    evbuffer_add_printf(evhttp_request_get_output_buffer(request), "%s\n",
                        is_done ? "You are signed in, and can close this page."
                                : "The sign-in has not succeeded. See your terminal.");
    evhttp_send_reply(request, is_done ? HTTP_OK : HTTP_BADREQUEST, NULL, NULL);
}

/* The URL is on the terminal too, so a missing browser is no error. */
static void open_browser(const char *url)
{
    const char *browser = getenv("BROWSER");
    char *words[] = {memory_copy_text(browser != NULL ? browser : "xdg-open"),
                     memory_copy_text(url), NULL};
    posix_spawn_file_actions_t actions;
    pid_t child;
    command_error("Sign in at %s", url);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO);
    posix_spawnp(&child, words[0], &actions, NULL, words, environ);
    posix_spawn_file_actions_destroy(&actions);
    free(words[0]);
    free(words[1]);
}

static void await_browser(struct visit *visit, struct evhttp *server, uint16_t port)
{
    struct evhttp_bound_socket *bound = evhttp_bind_socket_with_handle(server, "127.0.0.1", port);
    struct sockaddr_in address = {0};
    socklen_t length = sizeof address;
    if (bound == NULL ||
        getsockname(evhttp_bound_socket_get_fd(bound), (struct sockaddr *)&address, &length) != 0) {
        security_fail(&visit->call->failure, "cannot listen on port %d: %s", port, strerror(errno));
        return;
    }
    (void)snprintf(visit->redirect, sizeof visit->redirect, "http://127.0.0.1:%d/callback",
                   ntohs(address.sin_port));
    visit->start = oidc_start(visit->oidc, visit->redirect, false, visit->call);
    if (visit->start != NULL) {
        security_fail(&visit->call->failure, "the browser has not returned in %d s", WAIT_S);
        open_browser(secret_of(visit, "url"));
        event_base_loopexit(visit->base, &(struct timeval){.tv_sec = WAIT_S});
        event_base_dispatch(visit->base);
    }
}

json_t *browser_login(const struct oidc *oidc, uint16_t port, struct oidc_call *call)
{
    struct visit visit = {oidc, call, event_base_new()};
    if (visit.base == NULL) {
        security_fail(&call->failure, "no file descriptor is free");
        return NULL;
    }
    (void)signal(SIGPIPE, SIG_IGN);
    struct evhttp *server = evhttp_new(visit.base);
    evhttp_set_max_headers_size(server, MAX_REQUEST_BYTES);
    evhttp_set_max_body_size(server, 0);
    evhttp_set_gencb(server, handle, &visit);
    await_browser(&visit, server, port);
    evhttp_free(server);
    event_base_free(visit.base);
    json_decref(visit.start);
    return visit.tokens;
}
