/* DescribeClientQuotas on an image.
 * Source: metadata/src/main/java/org/apache/kafka/image/ClientQuotasImage.java */
#ifndef KAVKA_BROKER_METADATA_DESCRIBE_QUOTAS_H
#define KAVKA_BROKER_METADATA_DESCRIBE_QUOTAS_H

#include "metadata/image.h"
#include "wire/messages.h"

/* Fills in `response`, which borrows from the image and the arena. */
void describe_quotas(const struct image *image,
		     const struct describe_client_quotas_request *request,
		     struct describe_client_quotas_response *response, struct arena *arena);

#endif
