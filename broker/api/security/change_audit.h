/* The audit lines for admin requests. They are made from the descriptors of the request and its
 * response, so every API that changes state is covered without code of its own. */
#ifndef OTTLA_BROKER_API_SECURITY_CHANGE_AUDIT_H
#define OTTLA_BROKER_API_SECURITY_CHANGE_AUDIT_H

struct request;

/* Writes a line for each resource that the answered request changed, or may have changed. */
void change_audit(struct request *request);

#endif
