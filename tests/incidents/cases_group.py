"""Incidents of consumer groups, and their healthy look-alikes."""

import time

from confluent_kafka import Consumer, TopicPartition
from harness import wait_for
from stage import DAY_MS, HOUR_MS, MINUTE_MS, ago
from table import GROUP, OF_CLUSTER, OF_GROUP, OF_TOPIC, TOPIC, healthy, incident


def mostly_one_key(i):
    return "merchant-7" if i % 8 else f"shopper-{i}"


def transactional_producer(s):
    producer = s.producer(transactional_id="importer", transaction_timeout_ms=15 * MINUTE_MS)
    producer.init_transactions(120)
    return producer


def set_quota(s, client_id, bytes_per_second):
    s.kavka("configs", "--alter", "--entity-type", "clients", "--entity-name", client_id,
            "--add-config", f"consumer_byte_rate={bytes_per_second}")


@incident(OF_GROUP, "crash-loop", "offset 12 of payments-1", is_short=True)
def group_crash_loop(s):
    s.start(group_initial_rebalance_delay_ms=1000)
    s.create(2)
    s.write(40, partition=1, value=lambda i: "poison" if i == 12 else "ok")
    s.member("worker-a")


@incident(OF_CLUSTER, "crash-loop", "offset 12 of payments-0",
          needs="DescribeConfigs on the cluster")
def group_crash_loop_without_names(s):
    s.start(group_initial_rebalance_delay_ms=1000)
    s.create()
    s.write(40, value=lambda i: "poison" if i == 12 else "ok")
    s.member("worker-a")


@incident(OF_GROUP, "crash-loop", "offset 3 of payments-0")
def group_crash_loop_among_other_commits(s):
    """The history has several segments, and exceeds what a diagnosis may fetch."""
    s.start(offsets_topic_num_partitions=1, offsets_topic_segment_bytes=1 << 20,
            log_cleaner_min_compaction_lag_ms=HOUR_MS, group_initial_rebalance_delay_ms=3000)
    s.create(20)
    other = Consumer({"bootstrap.servers": s.address, "group.id": "other"})
    s.callback(other.close)
    for offset in range(500):
        other.commit(offsets=[TopicPartition(TOPIC, i, offset, "x" * 1000) for i in range(20)],
                     asynchronous=False)
    s.write(4, partition=0, value=lambda i: "poison" if i == 3 else "ok")
    s.member("worker-a")


@incident(OF_GROUP, "rejoining-member", "committed nothing")
def group_crash_at_first_record(s):
    s.start(group_initial_rebalance_delay_ms=3000)
    s.create()
    s.write(5, value="poison")
    s.member("worker-a", enable_auto_commit="false")


@incident(OF_GROUP, "stuck-member", "worker-. .*payments-1")
def group_stuck_member(s):
    s.create(2)
    s.member("worker-a")
    s.member("worker-b")
    s.await_members(2)
    s.feed(10, value=lambda i: "hang" if i == 101 else "ok")


@incident(OF_GROUP, "rejoining-member", "worker-b", also=("client-error",))
def group_poll_interval(s):
    s.create(2)
    s.feed(4)
    s.member("worker-a")
    session = {"session_timeout_ms": 6000} if s.options.protocol == "classic" else {}
    s.member("worker-b", work_ms=9000, max_poll_interval_ms=6000, **session)


@incident(OF_GROUP, "slow-consumers", "worker-a")
def group_slow_consumer(s):
    s.create(3)
    s.member("worker-a", work_ms=100)
    s.await_members(1)
    s.feed(25)


@incident(OF_GROUP, "hot-key", "merchant-7", also=("slow-consumers",))
def group_hot_key(s):
    s.create(2)
    s.member("worker-a", work_ms=100)
    s.member("worker-b", work_ms=100)
    s.await_members(2)
    s.feed(25, key=mostly_one_key)


@incident((*OF_GROUP, "--timeout", "3s"), "slow-consumers", "worker-a", is_kavka_only=True)
def slow_beside_offline_partition(s):
    s.create()
    s.member("worker-a", work_ms=100, topic_metadata_refresh_interval_ms=1000)
    s.await_members(1)
    second = s.second_broker()
    s.kavka("topics", "alter", TOPIC, "--partitions", 2, "--replica-assignment", "1,2", "--wait")
    second.stop()
    s.feed(25)


def create_tiered(s, partitions, **configs):
    """Each partition begins with records that are only in remote storage."""
    def is_offloaded():
        starts = s.kavka("offsets", TOPIC, "--time", "earliest-local").split()
        return not any(start.endswith(":0") for start in starts)

    s.start(kavka_remote_storage_url=s.directory / "store", log_retention_check_interval_ms=100,
            remote_log_manager_task_interval_ms=100,
            rlmm_config_remote_log_metadata_topic_num_partitions=1)
    s.create(partitions, remote_storage_enable="true", local_retention_ms=HOUR_MS, **configs)
    s.write(partitions, timestamp=ago(2 * HOUR_MS))
    wait_for("the uploads", is_offloaded, interval_s=0.5)


@incident(OF_GROUP, "unread-expiring", "at its pace", is_kavka_only=True)
def tiered_unread_expiring(s):
    create_tiered(s, 1, retention_ms=DAY_MS)
    s.write(200_000, timestamp=ago(DAY_MS - HOUR_MS))
    s.member("worker-a", work_ms=2000)


@incident((*OF_GROUP, "--observe", "40s"), "hot-key", "merchant-7", also=("slow-consumers",),
          is_kavka_only=True)
def tiered_hot_key(s):
    create_tiered(s, 2)
    s.member("worker-a", work_ms=100)
    s.member("worker-b", work_ms=100)
    s.await_members(2)
    s.feed(25, key=mostly_one_key)


@incident(OF_GROUP, "idle-members", "1 of 2 members", also=("slow-consumers",))
def group_idle_member(s):
    s.create()
    s.member("worker-a", work_ms=200)
    s.member("worker-b", work_ms=200)
    s.await_members(2)
    s.feed(15)


@incident(OF_GROUP, "mixed-subscriptions", "refunds", is_info=True, is_short=True)
def group_mixed_subscriptions(s):
    s.create(2)
    s.create(topic="refunds")
    s.member("worker-a", "payments,refunds")
    s.member("worker-b")


@incident(OF_GROUP, "blocking-transaction", "importer", needs="Describe on that transactional id")
def group_open_transaction(s):
    s.create()
    s.write(10)
    s.importer = transactional_producer(s)
    s.importer.begin_transaction()
    s.write(1, s.importer, timestamp=ago(8 * MINUTE_MS))
    s.feed(4)
    s.member("worker-a")


@incident(OF_GROUP, "consumer-quota", "worker-a", needs="DescribeConfigs on the cluster",
          also=("slow-consumers",))
def group_quota(s):
    s.create()
    set_quota(s, "worker-a", 20_000)
    s.member("worker-a", max_partition_fetch_bytes=60_000)
    s.await_members(1)
    s.feed(10, value="x" * 8000)


@incident(OF_GROUP, "unread-expiring", "payments-0", needs="DescribeConfigs on")
def group_lag_near_retention(s):
    s.create(retention_ms=2 * DAY_MS)
    s.write(20_000, timestamp=lambda i: ago(2 * DAY_MS - 20 * MINUTE_MS - 10 * i))
    s.member("worker-a", work_ms=1000)
    s.await_committed(1)


@incident(OF_GROUP, "offsets-expiring", "offsets.retention.minutes=90", is_short=True,
          needs="DescribeConfigs on the cluster")
def group_offsets_expiring(s):
    s.start(offsets_retention_minutes=90)
    s.create()
    s.write(10)
    member = s.member("worker-a")
    s.await_committed(10)
    member.stop()


@incident(OF_GROUP, "pending-rebalance", "worker-a .* to (rejoin|revoke partitions), until its reb",
          is_info=True, is_short=True, is_kavka_only=True, needs="at least")
def group_rebalance_waits(s):
    """Neither protocol can take a partition from a member that does not poll."""
    s.start(group_initial_rebalance_delay_ms=0)
    s.create(2)
    s.write(2)
    busy = Consumer({"bootstrap.servers": s.address, "group.id": GROUP, "client.id": "worker-a",
                     "group.protocol": s.options.protocol, "auto.offset.reset": "earliest"})
    s.callback(busy.close)
    busy.subscribe([TOPIC], on_revoke=lambda *_: None)
    assert busy.poll(120)
    s.member("worker-b")


@incident(OF_GROUP, "unsubscribed-topic", "payments.*written recently")
def group_reads_another_topic(s):
    s.create()
    s.create(topic="refunds")
    s.feed(4)
    member = s.member("worker-a")
    s.await_committed(1)
    member.stop()
    s.member("worker-a", "refunds")


def process_in_transactions(s, end):
    """Calls end(producer) after each attempt at the next record."""
    def attempt(i):
        consumer.poll(0)
        producer.begin_transaction()
        producer.send_offsets_to_transaction([TopicPartition(TOPIC, 0, i + 2)],
                                             consumer.consumer_group_metadata(), 120)
        end(producer)

    s.create()
    s.write(500, timestamp=ago(HOUR_MS))
    consumer = Consumer({"bootstrap.servers": s.address, "group.id": GROUP, "client.id": "worker-a",
                         "enable.auto.commit": False, "auto.offset.reset": "earliest"})
    s.callback(consumer.close)
    consumer.subscribe([TOPIC])
    consumer.commit(consumer.poll(120), asynchronous=False)
    producer = transactional_producer(s)
    s.repeat(1, attempt)


@incident(OF_GROUP, "stuck-member", "offset 1 .*aborted transactions",
          needs="has not committed payments-0")
def group_aborts_its_commits(s):
    process_in_transactions(s, lambda producer: producer.abort_transaction(120))


@healthy(OF_GROUP)
def group_commits_in_transactions(s):
    process_in_transactions(s, lambda producer: producer.commit_transaction(120))
    return lambda: s.committed() > 55


@healthy(OF_GROUP)
def group_assigns_itself(s):
    s.create(2)
    s.feed(10)
    s.member("worker-a", assigns=2)
    for _ in range(3):
        s.await_committed(s.committed() + 1)
    return lambda: s.committed() > 400


@healthy(OF_GROUP)
def group_commits_rarely(s):
    s.create()
    s.feed(10)
    s.member("worker-a", auto_commit_interval_ms=70_000)
    s.await_members(1)
    return lambda: s.committed() > 1200


@healthy(OF_GROUP)
def group_catches_up(s):
    s.create(3)
    s.write(4500, timestamp=ago(5 * HOUR_MS))
    s.feed(5)
    s.member("worker-a", work_ms=15)
    s.await_members(1)
    return lambda: s.committed() > 4500


@healthy(OF_GROUP, is_short=True)
def group_stopped_before_a_marker(s):
    s.create()
    importer = transactional_producer(s)
    importer.begin_transaction()
    s.write(5, importer, timestamp=ago(5 * HOUR_MS))
    importer.commit_transaction(120)
    member = s.member("worker-a")
    s.await_committed(5)
    member.stop()
    return lambda: True


@healthy(OF_GROUP)
def group_behind_short_transactions(s):
    def next_transaction(i):
        if i > 0:
            importer.commit_transaction(120)
        importer.begin_transaction()
        s.write(20, importer)

    s.create()
    importer = transactional_producer(s)
    s.repeat(4, next_transaction)
    s.member("worker-a")
    s.await_members(1)
    return lambda: s.committed() > 250


@healthy(OF_GROUP)
def group_keeps_up_with_skew_quota_and_standby(s):
    s.create(2)
    set_quota(s, "worker-a", 1_000_000)
    for name in "abc":
        s.member(f"worker-{name}")
    s.await_members(3)
    s.feed(10, key=mostly_one_key)
    return lambda: s.committed() > 400


@healthy(OF_GROUP + OF_TOPIC, is_long=True)
def rolling_restarts(s):
    """Ten minutes in which the instances restart in turn, under their old names."""
    def restart(i):
        members[i % 3].stop()
        members[i % 3] = s.member(f"worker-{i % 3}")

    s.create(6)
    members = [s.member(f"worker-{i}") for i in range(3)]
    s.await_members(3)
    s.feed(20, key=lambda i: f"shopper-{i % 500}")
    s.repeat(25, restart)
    end = time.monotonic() + 600
    return lambda: time.monotonic() > end
