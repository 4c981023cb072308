/* A login that is freed while a worker has it loses its owner, and goes when its mail arrives. */
#include "broker/peer/link_login.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/net/shard.h"
#include "broker/net/workers.h"

struct link_login {
    struct worker_job job;
    struct node_login login;
    link_login_callback *stepped;
    void *owner;
    bool is_working;
    struct buffer response;
    enum sasl_outcome outcome;
};

static void work(struct worker_job *job)
{
    struct link_login *own = container_of(job, struct link_login, job);
    own->outcome = node_login_step(&own->login, buffer_view(&own->response));
}

static void worked(struct shard *shard, struct mail *mail)
{
    struct link_login *own = container_of(mail, struct link_login, job.mail);
    assert(shard == own->job.shard);
    own->is_working = false;
    if (own->owner == NULL) {
        link_login_free(own);
    } else {
        own->stepped(own->owner, own->outcome, &own->login);
    }
}

struct link_login *link_login_new(struct shard *shard, const struct dial_security *dial,
                                  const char *host, link_login_callback *stepped, void *owner)
{
    struct link_login *own = memory_new_zero(1, sizeof *own);
    assert(stepped != NULL && owner != NULL);
    own->job = (struct worker_job){.mail.run = worked, .shard = shard, .work = work};
    own->stepped = stepped;
    own->owner = owner;
    node_login_begin(&own->login, dial, host);
    return own;
}

const struct node_login *link_login_state(const struct link_login *login)
{
    assert(!login->is_working);
    return &login->login;
}

bool link_login_take(struct link_login *login, struct view response)
{
    struct shard *shard = login->job.shard;
    if (login->is_working) {
        return false;
    }
    login->response.length = 0;
    buffer_append(&login->response, response.data, response.length);
    login->is_working = login->login.exchange->may_block &&
                        workers_submit(shard->broker->workers, &login->job, true);
    if (!login->is_working) {
        work(&login->job);
        worked(shard, &login->job.mail);
    }
    return true;
}

void link_login_free(struct link_login *login)
{
    if (login == NULL) {
        return;
    }
    login->owner = NULL;
    if (!login->is_working ||
        thread_pool_cancel(login->job.shard->broker->workers, &login->job.link)) {
        node_login_end(&login->login);
        buffer_free(&login->response);
        free(login);
    }
}
