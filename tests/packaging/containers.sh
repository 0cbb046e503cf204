# shellcheck shell=bash
# A stand-in for a container engine, sourced by tests/packaging/image: the image's files become the
# root of processes in their own namespaces. The functions act on the selected container, whose
# files are in $root, whose output is in $log, and which runs under the process $container.

settings() { jq -r ".config.$1" "${dir:?}/config"; }

# container_select [NAME]: without a name, the one that most checks use.
container_select()
{
	root=$dir/root${1:+.$1}
	log=$dir/log${1:+.$1}
}

# container_make: fresh files, with what an engine adds to them.
container_make()
{
	if [ ! -d "$dir/files" ]; then
		mkdir "$dir"/files{,/proc,/dev} && tar -xzf "$dir/layer" -C "$dir/files"
		printf '%s\n' '127.0.0.1 localhost' '127.0.0.1 tc' >"$dir/files/etc/hosts"
	fi
	rm -rf --one-file-system "$root"
	cp -a "$dir/files" "$root"
	: >"$log"
}

# container_start [NAME=VALUE...] [-- COMMAND...]: runs the image's command, or this one.
#
#   MOUNTS        SOURCE:TARGET ...
#   READ_ONLY     if set, only the mounts are writable
#   RUN_AS        USER:GROUP in place of the image's user
#   NETWORK       a process whose network namespace the container joins
container_start()
{
	local variables command

	mapfile -t variables < <(settings 'Env[]')
	mapfile -t command < <(settings 'Cmd[]')
	while [ $# -gt 0 ] && [ "$1" != -- ]; do
		variables+=("$1")
		shift
	done
	[ $# -eq 0 ] || command=("${@:2}")
	: >"$log"
	# shellcheck disable=SC2016 # for the inner shell
	nsenter --net="/proc/${NETWORK:-$$}/ns/net" unshare --mount --uts --pid --fork sh -ec '
		root=$1 user=$2 mounts=$3 read_only=$4
		shift 4
		hostname tc
		mount --bind ${read_only:+-o ro} "$root" "$root"
		mount -t proc proc "$root/proc"
		mount --rbind /dev "$root/dev"
		for mount in $mounts; do mount --bind "${mount%:*}" "$root${mount#*:}"; done
		exec chroot --userspec "$user" "$root" /usr/bin/env -i "$@"' \
		sh "$root" "${RUN_AS:-$(settings User):0}" "${MOUNTS-}" "${READ_ONLY-}" \
		"${variables[@]}" "${command[@]}" >"$log" 2>&1 &
	container=$!
}

# The container's first process, whose end is that of all.
container_init() { xargs <"/proc/$container/task/$container/children"; }

container_signal() { kill "-$1" "$(container_init)"; }

container_kill()
{
	[ -z "${container:-}" ] || { container_signal KILL && wait "$container"; } 2>/dev/null
	container=
}

# container_stop: as `docker stop`; fails unless the exit status is 0.
container_stop()
{
	container_signal TERM && wait "$container" && container=
}

# container_copy PATH MODE: as `docker cp` from standard input. The file belongs to root.
container_copy()
{
	install -m "$2" /dev/stdin "$root/copy" && mv "$root/copy" "$root$1"
}

# inside COMMAND...: as `docker exec` and health checks run it.
inside()
{
	local variables

	mapfile -t variables < <(settings 'Env[]')
	nsenter --target "$(container_init)" --mount --uts --net --pid \
		chroot --userspec "$(settings User):0" "$root" \
		/usr/bin/env -i "${variables[@]}" "$@"
}

logs() { wait_for 60 grep -qE "$1" "$log"; }

# serves SERVERS [OPTION...]: a record in and out by a client outside.
serves()
{
	"$KAVKA_BIN" topics -b "$@" --create --topic t &&
		echo hello | "$KAVKA_BIN" producer -b "$@" --topic t &&
		[ "$(timeout 60 "$KAVKA_BIN" consumer -b "$@" --topic t --from-beginning \
			--max-messages 1 --quiet)" = hello ]
}
