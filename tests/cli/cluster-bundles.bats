#!/usr/bin/env bats
# cluster init, add, renew and install: the bundles' files. tests/chaos/lifecycle runs the nodes.

load common

setup()
{
	cd "$BATS_TEST_TMPDIR" || return
}

cluster()
{
	timeout 60 "$KAVKA_BIN" cluster "$@"
}

value()
{
	sed -n "s/^$1=//p" "cluster/$2/server.properties"
}

checksums()
{
	find cluster -type f -exec cksum {} + | sort -k 3
}

@test "cluster init: bundles are valid, private, and have no secret but their own key" {
	umask 0
	cluster init a b.example 192.0.2.1 2001:db8::1
	password=$(sed -n 's/.*password="\(.*\)";/\1/p' cluster/admin.properties)
	[ "${#password}" = 22 ]
	[ "$(grep -rlF "$password" cluster)" = cluster/admin.properties ]
	[ "$(grep -rlF "$(sed -n 3p cluster/ca.key)" cluster)" = cluster/ca.key ]
	[ -z "$(find cluster -type f -perm /077)" ]
	[ "$(stat -c %a cluster)" = 700 ]
	[ "$(grep -rl admin.credential cluster)" = cluster/a/server.properties ]
	for host in a b.example 192.0.2.1 2001:db8::1; do
		run --separate-stderr "$KAVKA_BIN" broker --check "cluster/$host/server.properties"
		expect 0
		[ -z "$stderr" ]
		[ "$(openssl x509 -in "cluster/$host/node.pem" -noout -subject -nameopt RFC2253)" = \
			subject=CN=node ]
		openssl x509 -in "cluster/$host/node.pem" -noout -serial -pubkey | grep -v '^---' >>ids
	done
	[ -z "$(sort ids | uniq -d)" ]
	verify=(openssl verify -x509_strict -CAfile cluster/ca.pem)
	"${verify[@]}" -verify_hostname b.example cluster/b.example/node.pem
	"${verify[@]}" -verify_ip 2001:db8::1 cluster/2001:db8::1/node.pem
	[ "$(value process.roles 192.0.2.1)" = broker,controller ]
	[ "$(value advertised.listeners 2001:db8::1)" = \
		'CLIENT://[2001:db8::1]:9092,INTERNAL://[2001:db8::1]:9094' ]
}

@test "cluster init: racks, configs and fewer than three hosts" {
	cluster init a b --racks r1 --override num.partitions=6 --override super.users=User:ops \
		--override log.retention.ms=1h
	[ "$(value broker.rack b) $(value num.partitions b)" = "r1 6" ]
	[ "$(value log.retention.ms b)" = 3600000 ]
	[ "$(value super.users b)" = 'User:admin;User:CN=node;User:ops' ]
	[ "$(value process.roles b) $(value controller.quorum.bootstrap.servers b)" = "broker a:9093" ]
	[ "$(value default.replication.factor b) $(value min.insync.replicas b)" = "2 1" ]
}

@test "cluster init: a mistake writes nothing" {
	while read -ra words; do
		run --separate-stderr cluster init "${words[@]}"
		expect 2
		[ ! -e cluster ]
	done <<-'EOF'

		a a
		a:9092
		a,b,c
		../a
		1.2.3
		a --racks x,y
		a b --racks x,
		a --override num.partitions=many
		a --override num.partition=3
		a --override node.id=7
		a --override log.retention.ms=7
		a --override log.dir=/data
	EOF
}

@test "cluster init: never replaces a CA" {
	cluster init a
	before=$(checksums)
	run --separate-stderr cluster init b
	expect 1
	[[ $stderr == *"cluster/ca.key already exists"* ]]
	[ "$(checksums)" = "$before" ]
}

@test "cluster add: the next id, and no other bundle changes" {
	cluster init a b c --racks x,y,z --override num.partitions=6
	before=$(checksums | grep 'cluster/[abc]/')
	run --separate-stderr cluster add d
	expect 2
	[[ $stderr == *"--rack is required"* ]]
	run --separate-stderr cluster add d --rack x
	expect 0
	out "Wrote cluster/d: node 4, broker, rack x."
	[ "$(value num.partitions d) $(value kavka.cluster.id d)" = "6 $(value kavka.cluster.id a)" ]
	run --separate-stderr cluster add d --rack x
	expect 1

	# The id of a deleted bundle stays with its host.
	rm -r cluster/d
	cluster add e --rack y --controller
	cluster add d --rack x
	[ "$(value node.id d) $(value node.id e)" = "4 5" ]
	[ "$(value controller.quorum.bootstrap.servers e)" = a:9093,b:9093,c:9093,e:9093 ]
	[ "$(checksums | grep 'cluster/[abc]/')" = "$before" ]
}

@test "cluster renew: only the certificate changes" {
	run --separate-stderr cluster renew a
	expect 5
	cluster init a b
	checksums >before
	run --separate-stderr cluster renew a nosuch
	expect 5
	cluster renew b
	[ "$(checksums | grep -vFf before | cut -d ' ' -f 3)" = \
		cluster/b/node.pem ]
	openssl verify -CAfile cluster/a/ca.pem -verify_hostname b cluster/b/node.pem
}

@test "cluster renew: another CA's key is refused" {
	cluster init a
	cluster init a --dir other
	cp other/ca.key cluster
	run --separate-stderr cluster renew a
	expect 1
	[[ $stderr == *"cluster/ca.key is not the unencrypted key of cluster/ca.pem"* ]]
}

@test "cluster install: a store that it would not copy is refused before the service is stopped" {
	cluster init a
	cp cluster/a/node.pem cluster/a/public.pem
	echo listener.name.client.ssl.keystore.location=public.pem >>cluster/a/server.properties
	# Without systemctl, nothing on this machine can change.
	run --separate-stderr env PATH="$PWD" "$KAVKA_BIN" cluster install cluster/a
	expect 1
	[[ $stderr == *"an absolute path instead of public.pem"* ]]
}

@test "cluster add: a cluster of one node keeps its single replicas" {
	cluster init a
	run --separate-stderr cluster add b
	expect 0
	err_has "new topics still have a replication factor of 1"
}

@test "broker --new-cluster: a damaged credential founds nothing" {
	cluster init a
	sed -i 's/^\(kavka.cluster.admin.credential=.*\):.*/\1/' cluster/a/server.properties
	run --separate-stderr timeout 60 "$KAVKA_BIN" broker cluster/a/server.properties \
		--data data --new-cluster
	expect 1
	[[ $stderr == *"kavka.cluster.admin.credential: expected NAME:"* ]]
	[ ! -e data ]
}
