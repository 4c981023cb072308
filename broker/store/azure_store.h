/* The object store of an azure: URL. Each object is a block blob from one Put Blob. */
#ifndef OTTLA_BROKER_STORE_AZURE_STORE_H
#define OTTLA_BROKER_STORE_AZURE_STORE_H

#include "broker/store/http_store.h"

extern const struct store_dialect azure_dialect;

#endif
