/* HTTP responses, with the headers that all of them have. */
#ifndef OTTLA_BROKER_HTTP_RESPONSE_H
#define OTTLA_BROKER_HTTP_RESPONSE_H

struct evhttp_request;

/* Sends what is in the request's output buffer; for HEAD, only its length. */
void http_respond(struct evhttp_request *request, int code, const char *content_type);

/* Sends one line of plain text. */
void http_respond_text(struct evhttp_request *request, int code, const char *line);

#endif
