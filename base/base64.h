/* Base64 with the standard alphabet and padding (RFC 4648). */
#ifndef OTTLA_BASE_BASE64_H
#define OTTLA_BASE_BASE64_H

#include "base/arena.h"
#include "base/buffer.h"
#include "base/status.h"

/* Appends the text of the bytes. */
void base64_encode(struct view bytes, struct buffer *text);

/* The bytes, in the arena. False if the text is not base64, or the arena is full. */
MUST_USE bool base64_decode(struct arena *arena, struct view text, struct view *bytes);

#endif
