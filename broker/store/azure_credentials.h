/* Azure's credentials: an account key in `secret`, or else a SAS token or an identity's access
 * token in `token`. */
#ifndef OTTLA_BROKER_STORE_AZURE_CREDENTIALS_H
#define OTTLA_BROKER_STORE_AZURE_CREDENTIALS_H

#include "broker/store/credentials.h"

extern const struct credential_provider azure_credentials;

#endif
