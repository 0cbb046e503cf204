/* The identifiers of the administrative changes and rebalance triggers that a kavka broker reports.
 * Scripts see them, so they never change. A client must accept unknown ones. A new one also
 * needs its number on the wire, in activity.c. */
#ifndef KAVKA_WIRE_HISTORY_H
#define KAVKA_WIRE_HISTORY_H

#define ACTION_CREATE_TOPIC "create-topic"
#define ACTION_DELETE_TOPIC "delete-topic"
#define ACTION_CREATE_PARTITIONS "create-partitions"
#define ACTION_DELETE_RECORDS "delete-records"
#define ACTION_ELECT_LEADERS "elect-leaders"
#define ACTION_REASSIGN_PARTITIONS "reassign-partitions"
#define ACTION_ALTER_LOG_DIRS "alter-log-dirs"
#define ACTION_SKIP_DAMAGE "skip-damage"
#define ACTION_ALTER_CONFIGS "alter-configs"
#define ACTION_ALTER_QUOTAS "alter-quotas"
#define ACTION_CREATE_ACL "create-acl"
#define ACTION_DELETE_ACL "delete-acl"
#define ACTION_ALTER_CREDENTIALS "alter-credentials"
#define ACTION_CREATE_TOKEN "create-token"
#define ACTION_RENEW_TOKEN "renew-token"
#define ACTION_EXPIRE_TOKEN "expire-token"
#define ACTION_DELETE_GROUP "delete-group"
#define ACTION_RESET_OFFSETS "reset-offsets"
#define ACTION_DELETE_OFFSETS "delete-offsets"
#define ACTION_UPDATE_FEATURE "update-feature"
#define ACTION_UNREGISTER "unregister"
#define ACTION_ADD_VOTER "add-voter"
#define ACTION_REMOVE_VOTER "remove-voter"
#define ACTION_REMOVE_MEMBERS "remove-members"
#define ACTION_ABORT_TRANSACTION "abort-transaction"

#define TRIGGER_JOINED "member-joined"
/* With an unchanged subscription, as a classic group's leader does when topics change. */
#define TRIGGER_REJOINED "member-rejoined"
/* The detail is the client's reason, if it gave one. */
#define TRIGGER_LEFT "member-left"
/* Its subscription or other metadata, such as the partitions that a cooperative member owns. */
#define TRIGGER_MEMBER_CHANGED "member-changed"
#define TRIGGER_SESSION_TIMEOUT "session-timeout"
/* A member did not rejoin, sync or revoke in time. */
#define TRIGGER_REBALANCE_TIMEOUT "rebalance-timeout"
#define TRIGGER_TOPICS_CHANGED "topics-changed"
#define TRIGGER_CONFIG_CHANGED "config-changed"
/* The coordinator's own reason, which is the detail. */
#define TRIGGER_COORDINATOR "coordinator"

#endif
