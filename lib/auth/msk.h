/* IAM authentication of Amazon MSK. The client presigns a request for kafka-cluster:Connect and
 * sends it as JSON (the mechanism AWS_MSK_IAM) or as a URL in base64 (an OAUTHBEARER token).
 * Source: aws-msk-iam-auth, AWS4SignedPayloadGenerator.java, MSKCredentialProvider.java and
 * IAMOAuthBearerLoginCallbackHandler.java */
#ifndef KAVKA_AUTH_MSK_H
#define KAVKA_AUTH_MSK_H

#include "auth/aws.h"
#include "auth/bearer.h"

/* The plugin's JAAS options: awsProfileName, awsRoleArn and so on. Borrows their values. */
struct aws_options msk_options(const struct jaas *jaas);

/* Tokens for the cluster of the broker `host`, in `arena`. Borrows `chain`. */
struct bearer *msk_bearer(struct aws_chain *chain, const char *host, struct arena *arena);

/* The region in a name such as b-1.c.kafka.eu-west-1.amazonaws.com, or NULL. */
const char *msk_host_region(const char *host, struct arena *arena);

#endif
