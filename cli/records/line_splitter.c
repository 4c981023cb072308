/* A line is copied only if it spans several inputs. */
#include "cli/records/line_splitter.h"

#include <assert.h>
#include <string.h>

static void keep(struct line_splitter *splitter, struct view part)
{
    assert(splitter->partial.length <= splitter->max_bytes);
    splitter->is_too_long |= part.length > splitter->max_bytes - splitter->partial.length;
    if (!splitter->is_too_long && part.length > 0) {
        buffer_append(&splitter->partial, part.data, part.length);
    }
}

static enum line_result finish(struct line_splitter *splitter, struct view last_part,
                               struct view *line)
{
    const struct view mark = VIEW_LITERAL("\xef\xbb\xbf");
    *line = last_part;
    if (splitter->partial.length > 0) {
        keep(splitter, last_part);
        *line = buffer_view(&splitter->partial);
    }
    bool is_too_long = splitter->is_too_long || line->length > splitter->max_bytes;
    splitter->partial.length = 0;
    splitter->is_too_long = false;
    if (++splitter->number > 1 || is_too_long || splitter->ignores_breaks) {
        return is_too_long ? LINE_TOO_LONG : LINE_COMPLETE;
    }
    if (view_starts_with(*line, VIEW_LITERAL("\xff\xfe")) ||
        view_starts_with(*line, VIEW_LITERAL("\xfe\xff"))) {
        return LINE_UTF16;
    }
    if (view_starts_with(*line, mark)) {
        *line = view_slice(*line, mark.length, line->length - mark.length);
    }
    return LINE_COMPLETE;
}

enum line_result line_splitter_next(struct line_splitter *splitter, struct view *input,
                                    struct view *line)
{
    if (input->data == NULL) {
        bool has_line = splitter->partial.length > 0 || splitter->is_too_long;
        return has_line ? finish(splitter, VIEW_EMPTY, line) : LINE_NEEDS_INPUT;
    }
    if (input->length > 0 && splitter->follows_cr) {
        size_t skipped = input->data[0] == '\n';
        *input = view_slice(*input, skipped, input->length - skipped);
        splitter->follows_cr = false;
    }
    size_t length = splitter->ignores_breaks ? input->length : 0;
    while (length < input->length && input->data[length] != '\n' && input->data[length] != '\r') {
        length++;
    }
    struct view part = view_slice(*input, 0, length);
    if (length == input->length) {
        keep(splitter, part);
        *input = VIEW_EMPTY;
        return LINE_NEEDS_INPUT;
    }
    splitter->follows_cr = input->data[length] == '\r';
    *input = view_slice(*input, length + 1, input->length - length - 1);
    return finish(splitter, part, line);
}
