# shellcheck shell=bash
# What the scripts that freeze samples share: one node of a release, and a PostgreSQL server, in a
# temporary folder. The caller sets imctl to the release's program, and out to the samples' folder.
: "${imctl:?}" "${out:?}"
work=$(mktemp -d)
pg=$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -1)
as=()
[ "$(id -u)" != 0 ] || as=(runuser -u nobody --)
node=
mkdir -p "$out"
chmod 777 "$work"
cd "$work" || exit
export HOME=$work XDG_CONFIG_HOME=$work

finish() {
	[ -z "$node" ] || kill -9 "$node"
	[ ! -e pg/postmaster.pid ] || "${as[@]}" "$pg/pg_ctl" -s -D pg -m immediate stop
	rm -rf "$work"
}
trap finish EXIT

port() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print("127.0.0.1:%d" % s.getsockname()[1])'; }
mesh=$(port) client=$(port) ws=$(port) admin=$(port)

ctl() { "$imctl" --timeout 1m --addr "$admin" --yes "$@"; }
say() { "$imctl" client send --keep --timeout 1m --addr "$client" "$@"; }

founding=(--bootstrap)

start() { # FOLDER [FLAG...]
	"$imctl" node start --dev --name n1 "${founding[@]}" --mesh "$mesh" --client "$client" --client-ws "$ws" --admin "$admin" --data "$@" >node.log 2>&1 &
	node=$!
	for _ in $(seq 300); do
		! grep -q 'is ready' node.log || return 0
		sleep 0.2
	done
	cat node.log
	return 1
}

crash() {
	kill -9 "$node"
	wait "$node" 2>/dev/null || true
	node=
}

# Moves the folder n1 into the sample NAME.zip. Its lock and its marks would tell, rightly, that the sample is a
# copy of a running node's folder.
zip_folder() { # NAME
	rm -f n1/lock n1/mark-* "$out/$1.zip"
	zip -q -9 -X -r "$out/$1.zip" n1
	rm -r n1
}

url="postgres://imroute@/postgres?host=$work"

start_postgres() {
	"${as[@]}" "$pg/initdb" -D pg -U imroute -A trust -E UTF8 --no-sync >/dev/null
	"${as[@]}" "$pg/pg_ctl" -s -D pg -o "-k $work -c listen_addresses=" -l pg.log -w start
}

# Lines that begin with a backslash are for psql only.
dump_postgres() { "$pg/pg_dump" --inserts --no-owner --schema imroute "$url" | grep -v '^[\]'; }
