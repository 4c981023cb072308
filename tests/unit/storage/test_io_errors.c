/* Fails each call of the simulated disk in turn, in the storage layer's part of a start, a
 * checkpoint, a deletion, a move and a backup. An operation either reports the error or has the
 * right result, also after a power cut. tests/disk/test_io_errors.py does that to a broker. */
#include "base/log.h"
#include "io/file_whole.h"
#include "storage/checkpoint_store.h"
#include "storage/dirs/replica_copy.h"
#include "storage/kept_records.h"
#include "storage/log_dir.h"
#include "storage/remote/layout.h"
#include "storage/remote/object_store.h"
#include "tests/unit/storage/sim_log.h"

enum { BATCHES = 12, LATER_BATCHES = 16, GROUP = 7, PRODUCER = 9, STEP_BYTES = 1000 };

#define OK(call) ck_assert_int_eq((call), STATUS_OK)

static const struct log_dir_settings node = {.path = "/data", .node_id = 1, .has_peers = true};
static const struct log_shard_settings shard = {0};
static const char first_segment[] = "/data/t-0/00000000000000000000.log";
static bool alters_writes;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
__typeof__(file_write) __real_file_write, __wrap_file_write;

enum status __wrap_file_write(struct file *file, uint64_t position, const struct iovec *parts,
                              int part_count)
{
    return __real_file_write(file, position + alters_writes, parts, part_count);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void append_up_to(struct sim_log *f, int32_t end)
{
    for (int32_t i = (int32_t)partition_log_end(f->log); i < end; i++) {
        sim_log_append(f, &(struct sim_log_batch){1 + i / 5, PRODUCER, i, 300});
    }
}

/* Its Raft index is the log end offset. */
static enum status write_checkpoint(int64_t end)
{
    return checkpoint_write("/data/groups", &(struct checkpoint){GROUP, (uint64_t)end, 1});
}

static void set_up(struct sim_log *f, uint64_t seed)
{
    struct log_dir *dir;
    sim_log_start(f, seed);
    OK(log_dir_open(&node, &dir));
    OK(file_make_path(log_dir_journal_home(dir)));
    log_dir_close(dir);
    OK(file_make_path("/other"));
    f->settings.segment_bytes = 2000;
    f->settings.index_interval_bytes = 700;
    sim_log_open_shard(f, &shard);
    OK(sim_log_open(f, 0, 0));
    append_up_to(f, BATCHES);
    sim_log_flush(f);
    OK(write_checkpoint(BATCHES));
}

/* A log that opens must have everything that its checkpoint covers. */
static enum status open_replica(struct sim_log *f, const char *path, const char *groups)
{
    struct checkpoint checkpoint;
    enum status status = checkpoint_read(groups, GROUP, &checkpoint);
    int64_t end = (int64_t)checkpoint.index;
    checkpoint_free(&checkpoint);
    if (status == STATUS_OK) {
        status = partition_log_open(f->shard, &(struct log_identity){path, "t", 0, {{1}}},
                                    &f->settings, &(struct log_recovery){end}, &f->log, &f->damage);
    }
    if (status == STATUS_OK) {
        const struct producer_batch last = {.producer_id = PRODUCER,
                                            .base_sequence = (int32_t)partition_log_end(f->log) - 1,
                                            .record_count = 1};
        ck_assert_str_eq(f->damage.file, "");
        ck_assert_int_eq(partition_log_start(f->log), 0);
        ck_assert_int_ge(partition_log_end(f->log), end);
        ck_assert_int_eq(partition_log_epoch_end(f->log, 1).end_offset, 5);
        ck_assert_int_eq(producer_state_check(partition_log_producers(f->log), &last).verdict,
                         PRODUCER_DUPLICATE);
    }
    return status;
}

static void cut_power(struct sim_log *f)
{
    sim_disk_crash();
    sim_log_close_shard(f);
    sim_disk_restart();
    sim_log_open_shard(f, &shard);
}

/* Ends the fault, and returns whether the operation has reached it. */
static bool end_fault(enum status status)
{
    bool has_failed = sim_disk_has_failed_call();
    ck_assert_msg(status == STATUS_OK || (status == STATUS_IO && has_failed), "%s",
                  status_text(status));
    sim_disk_fail_call(0);
    return has_failed;
}

static void count_partition(void *count, const struct log_dir_partition *partition)
{
    *(int *)count += !partition->is_empty && !uuid_is_zero(partition->topic_id);
}

static enum status open_directory(void)
{
    struct log_dir *dir;
    struct kept_records kept;
    int count = 0;
    enum status status = log_dir_open(&node, &dir);
    if (status != STATUS_OK) {
        return status;
    }
    ck_assert(!log_dir_is_new(dir) && log_dir_is_incomplete(dir));
    status = log_dir_each_partition(dir, count_partition, &count);
    log_dir_close(dir);
    if (status == STATUS_OK) {
        ck_assert_int_eq(count, 1);
        status = kept_records_read("/data/groups", GROUP, &kept);
        kept_records_free(&kept);
    }
    return status;
}

static bool run_start(struct sim_log *f, uint64_t call)
{
    OK(kept_records_write("/data/groups", &(struct kept_records){.group = GROUP}));
    cut_power(f);
    sim_disk_fail_call(call);
    enum status status = open_directory();
    status = status == STATUS_OK ? open_replica(f, "/data", "/data/groups") : status;
    bool has_failed = end_fault(status);
    OK(status == STATUS_OK ? status : open_replica(f, "/data", "/data/groups"));
    return has_failed;
}

/* The log opens around a corrupt last batch, which takes further reads. */
static bool run_start_with_corruption(struct sim_log *f, uint64_t call)
{
    const char *path = "/data/t-0/00000000000000000010.log";
    ck_assert(sim_disk_flip(path, sim_disk_file_size(path) - 20, 1));
    return run_start(f, call);
}

static void flushed(void *result, enum status status, int64_t synced_offset)
{
    *(enum status *)result = status == STATUS_OK ? write_checkpoint(synced_offset) : status;
}

static bool run_checkpoint(struct sim_log *f, uint64_t call)
{
    enum status status = STATUS_TIMEOUT;
    append_up_to(f, LATER_BATCHES);
    sim_disk_fail_call(call);
    partition_log_flush(f->log, flushed, &status);
    sim_log_settle(f);
    bool has_failed = end_fault(status);
    cut_power(f);
    OK(open_replica(f, "/data", "/data/groups"));
    ck_assert(status != STATUS_OK || partition_log_end(f->log) == LATER_BATCHES);
    return has_failed;
}

/* A segment that stays while its successor goes would be a gap in the log. */
static bool run_deletion(struct sim_log *f, uint64_t call)
{
    f->settings.file_delete_delay_ms = 0;
    sim_disk_fail_call(call);
    OK(partition_log_delete_records(f->log, BATCHES - 1));
    sim_log_settle(f);
    bool has_failed = end_fault(log_writer_status(f->writer));
    sim_log_close_shard(f);
    sim_log_open_shard(f, &shard);
    OK(sim_log_open(f, BATCHES, BATCHES - 1));
    ck_assert_str_eq(f->damage.file, "");
    ck_assert_int_eq(partition_log_end(f->log), BATCHES);
    return has_failed;
}

/* Other batches take the offsets of a lost tail. Its producer snapshot must not describe them. */
static bool run_start_after_lost_tail(struct sim_log *f, uint64_t call)
{
    enum { KEPT = 10 };
    cut_power(f);
    ck_assert(sim_disk_cut_file("/data/t-0/00000000000000000010.log", 0));
    sim_disk_fail_call(call);
    enum status status = sim_log_open(f, KEPT, 0);
    bool has_failed = end_fault(status);
    OK(status == STATUS_OK ? status : sim_log_open(f, KEPT, 0));
    for (int i = KEPT; i <= BATCHES; i++) {
        sim_log_append(f, &(struct sim_log_batch){4, -1, -1, 300});
    }
    sim_log_flush(f);
    cut_power(f);
    OK(sim_log_open(f, BATCHES + 1, 0));
    const struct producer_batch lost = {
        .producer_id = PRODUCER, .base_sequence = KEPT, .record_count = 1};
    ck_assert_int_ne(producer_state_check(partition_log_producers(f->log), &lost).verdict,
                     PRODUCER_DUPLICATE);
    return has_failed;
}

static enum status move(const struct sim_log *f)
{
    const struct replica_copy_dir source = {"/data", checkpoint_store_new("/data/groups")};
    const struct replica_copy_dir target = {"/other", checkpoint_store_new("/other/groups")};
    struct replica_copy *copy = replica_copy_new(source, target, GROUP);
    enum status status = STATUS_OK;
    for (int pass = 0; pass < 2 && status == STATUS_OK; pass++) {
        replica_copy_begin_pass(copy, pass == 1);
        replica_copy_add_log(copy, &(struct log_identity){"/data", "t", 0}, f->log);
        for (size_t bytes; status == STATUS_OK && !replica_copy_is_done(copy);) {
            status = replica_copy_step(copy, STEP_BYTES, &bytes);
        }
    }
    status = status == STATUS_OK ? replica_copy_install(copy) : status;
    replica_copy_free(copy);
    checkpoint_store_free(source.checkpoints);
    checkpoint_store_free(target.checkpoints);
    return status;
}

static bool run_move(struct sim_log *f, uint64_t call)
{
    sim_disk_fail_call(call);
    enum status status = move(f);
    bool has_failed = end_fault(status);
    OK(status == STATUS_OK ? status : move(f));
    cut_power(f);
    OK(open_replica(f, "/other", "/other/groups"));
    return has_failed;
}

static enum status check_object(struct object_store *store)
{
    struct store_error error;
    struct buffer bytes = {0};
    enum status status = object_list(store, "a/b", &bytes, &error);
    if (status == STATUS_OK) {
        ck_assert_uint_eq(bytes.length, sizeof "c");
        bytes.length = 0;
        status = object_get(store, "a/b/c", (struct object_range){0, 4}, &bytes, &error);
        ck_assert(status != STATUS_OK || view_is(buffer_view(&bytes), "data"));
    }
    buffer_free(&bytes);
    return status;
}

/* A failed upload is repeated, and must then be durable. */
static bool run_upload(struct sim_log *f, uint64_t call)
{
    struct store_error error;
    struct object_store *store = directory_store_new("/other");
    sim_disk_fail_call(call);
    enum status status = object_put(store, "a/b/c", VIEW_LITERAL("data"), &error);
    OK(status == STATUS_OK ? status : object_put(store, "a/b/c", VIEW_LITERAL("data"), &error));
    bool has_failed = end_fault(check_object(store));
    cut_power(f);
    OK(check_object(store));
    store->close(store);
    OK(open_replica(f, "/data", "/data/groups"));
    return has_failed;
}

static bool (*const operations[])(struct sim_log *f, uint64_t call) = {
    run_start,    run_start_with_corruption, run_checkpoint, run_move, run_upload,
    run_deletion, run_start_after_lost_tail};

START_TEST(a_store_without_its_marker_takes_no_write_and_is_not_empty)
{
    struct sim_log f;
    struct store_error error;
    struct buffer names = {0};
    bool exists;
    set_up(&f, 0);
    struct object_store *store = directory_store_new("/store");
    OK(object_put(store, "home/" LAYOUT_MARKER, LAYOUT_NO_CONTENT, &error));
    store->home = "home/";
    OK(object_list(store, "home/a/", &names, &error));
    OK(file_remove("/store/home/" LAYOUT_MARKER));
    ck_assert_int_eq(object_put(store, "home/a/b", VIEW_LITERAL("data"), &error), STATUS_IO);
    ck_assert_int_eq(object_list(store, "home/a/", &names, &error), STATUS_IO);
    OK(object_list(store, "other/a/", &names, &error));

    OK(file_remove("/store/home"));
    ck_assert_int_ne(file_make_path_below("/store/home/a/b", strlen("/store/home/")), STATUS_OK);
    OK(file_exists("/store/home", &exists));
    ck_assert(!exists);

    store->home = NULL;
    OK(object_put(store, "home/a/b", VIEW_LITERAL("data"), &error));
    buffer_free(&names);
    store->close(store);
    sim_log_close_shard(&f);
}
END_TEST

START_TEST(each_call_fails_in_turn)
{
    enum { POWER_CUT_SEEDS = 4 };
    uint64_t round = 0;
    for (bool has_failed = true; has_failed; round++) {
        struct sim_log f;
        set_up(&f, round);
        has_failed = operations[_i](&f, 1 + round / POWER_CUT_SEEDS);
        sim_log_close_shard(&f);
    }
    ck_assert_uint_gt(round / POWER_CUT_SEEDS, 10);
}
END_TEST

START_TEST(a_move_rejects_a_wrong_copy_without_any_failed_call)
{
    struct sim_log f;
    set_up(&f, 1);
    ck_assert(_i != 0 || sim_disk_lose_file(first_segment));
    ck_assert(_i != 1 || sim_disk_cut_file(first_segment, 100));
    ck_assert(_i != 2 || sim_disk_lose_file("/data/groups/7/checkpoint"));
    alters_writes = _i == 3;
    ck_assert_int_eq(move(&f), STATUS_CORRUPT);
    alters_writes = false;
    sim_log_close_shard(&f);
}
END_TEST

int main(void)
{
    log_set_level(LOG_OFF);
    Suite *suite = suite_create("io_errors");
    TCase *tests = tcase_create("io_errors");
    tcase_set_timeout(tests, 120);
    tcase_add_test(tests, a_store_without_its_marker_takes_no_write_and_is_not_empty);
    tcase_add_loop_test(tests, each_call_fails_in_turn, 0,
                        (int)(sizeof operations / sizeof *operations));
    tcase_add_loop_test(tests, a_move_rejects_a_wrong_copy_without_any_failed_call, 0, 4);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
