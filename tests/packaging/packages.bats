#!/usr/bin/env bats
# The .rpm, the .deb and the image of packaging/build. Packages are installed in an overlay of this
# system, which ends with the test. `deb` and `image` test those two in depth, with another binary.
# Run packaging/build first, and this under support/isolate.

bats_require_minimum_version 1.5.0

setup()
{
	DIST=$BATS_TEST_DIRNAME/../../build/dist
	MEMORY=$BATS_TEST_TMPDIR/memory
	ROOT=$MEMORY/root
	mkdir "$MEMORY"
	mount -t tmpfs tmpfs "$MEMORY"
	mkdir "$MEMORY"/{upper,work,root}
	mount -t overlay overlay -o "lowerdir=/,upperdir=$MEMORY/upper,workdir=$MEMORY/work" "$ROOT"
	mount -t proc proc "$ROOT/proc"
	mount -t tmpfs tmpfs "$ROOT/dev"
	for name in null urandom; do
		touch "$ROOT/dev/$name"
		mount --bind "/dev/$name" "$ROOT/dev/$name"
	done
}

teardown()
{
	umount --lazy "$MEMORY"
}

system()
{
	chroot "$ROOT" env DEBIAN_FRONTEND=noninteractive "$@" 3>&-
}

# As the unit does: its user runs the packaged configuration.
service_works()
{
	system install -d -o kavka /var/lib/kavka
	system runuser -u kavka -- sh -ec '
		kavka broker /etc/kavka/server.properties &
		trap "kill $!; wait" EXIT
		kavka wait -b localhost:9092
		kafka-topics.sh --bootstrap-server localhost:9092 --create --topic orders'
}

@test "rpm: installs, keeps a changed configuration, and leaves the records when erased" {
	cp "$DIST"/kavka-*.x86_64.rpm "$ROOT/kavka.rpm"
	# This system's rpm database is empty.
	system rpm --install --nodeps /kavka.rpm
	system rpm --verify --nodeps kavka
	grep -x 'ExecStart=/usr/bin/kavka broker /etc/kavka/server.properties' \
		"$ROOT/usr/lib/systemd/system/kavka-broker.service"
	grep -x Type=notify "$ROOT/usr/lib/systemd/system/kavka-broker.service"
	grep -x TimeoutStartSec=infinity "$ROOT/usr/lib/systemd/system/kavka-broker.service"
	system ldd /usr/bin/kavka | grep lib/kavka/libisal
	service_works

	echo '# mine' >>"$ROOT/etc/kavka/server.properties"
	system rpm --reinstall --nodeps /kavka.rpm
	grep -q '^# mine' "$ROOT/etc/kavka/server.properties"
	system rpm --erase kavka
	[ ! -e "$ROOT/usr/bin/kavka" ]
	[ ! -e "$ROOT/usr/lib/kavka" ]
	[ -d "$ROOT/var/lib/kavka/orders-0" ]
}

@test "deb: installs, and loads the system's libraries" {
	cp "$DIST"/kavka_*_amd64.deb "$ROOT/kavka.deb"
	system dpkg --no-triggers --install /kavka.deb
	[ ! -e "$ROOT/usr/lib/kavka" ]
	[ -s "$ROOT/usr/share/doc/kavka/licenses/libuv1-dev/copyright" ]
	service_works
	system env HOME=/tmp/home sh -ec '
		kavka lab up 1 --secure --registry
		trap "kavka lab reset" EXIT
		kavka registry list'
}

@test "image: its binary runs" {
	local image=("$DIST"/kavka-*-image-x86_64.tar) layer

	layer=$(tar -xOf "${image[0]}" manifest.json | jq -r '.[0].Layers[0]')
	mkdir -p "$MEMORY/image/proc"
	tar -xOf "${image[0]}" "$layer" | tar -xz -C "$MEMORY/image"
	mount -t proc proc "$MEMORY/image/proc"
	chroot "$MEMORY/image" /opt/kafka/bin/kafka-storage.sh random-uuid
}
