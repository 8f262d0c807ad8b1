#!/usr/bin/env bash
# Writes the frozen data folders of one release: for each feature level a data folder with a context
# file (folder-levelN.zip), and what the release itself reported about it (folder-levelN.json).
#
#   testdata/formats/freeze-folders.sh ba99026 1 1 2 3
#   testdata/formats/freeze-folders.sh c7b7aa7 2 4 5 6 7
#   testdata/formats/freeze-folders.sh 9e2e7384 3 8 9
#   testdata/formats/freeze-folders.sh fabf2ef8 4 10 11
#   testdata/formats/freeze-folders.sh 77d2bdaa 5 12
#   testdata/formats/freeze-folders.sh f95d405c 6 13
#   testdata/formats/freeze-folders.sh a168224c 7 14
#   testdata/formats/freeze-folders.sh ed10d6e5 8 15
#   testdata/formats/freeze-folders.sh 1b6d03e1 9 16
#   testdata/formats/freeze-folders.sh 9e48e7aa 10 17
#
# Run it once for a release, from the root of a clone. Never run it to make a test pass. The keys in
# the samples protect nothing. It needs git, go, jq and zip. It builds the release's imctl, unless the
# variable IMCTL names one. The releases 0.2.0 to 0.4.0 need Go 1.26.
set -euo pipefail
commit=$1 out=$PWD/testdata/formats/$2
shift 2
work=$(mktemp -d)
trap 'for pid in $(jobs -p); do kill -9 "$pid" 2>/dev/null || true; done; rm -rf "$work"' EXIT
mkdir -p "$out" "$work/src/found"
git archive "$commit" | tar -x -C "$work/src"

# imctl founds clusters only at its highest level. This program founds one at any level with the
# release's own code, and imctl does the rest.
cat >"$work/src/found/main.go" <<'GO'
package main

import (
	"context"
	"log"
	"os"
	"strconv"
	"time"

	"imroute/node"
)

func main() {
	level, _ := strconv.Atoi(os.Args[1])
	free := node.Bind{Bind: "127.0.0.1:0"}
	cfg := node.DefaultConfig()
	cfg.Name, cfg.Data, cfg.Bootstrap, cfg.FeatureLevel = "n1", "n1", true, uint32(level)
	cfg.Mesh, cfg.ClientTCP, cfg.ClientWS, cfg.Admin = free, free, free, free
	cfg.Timings.Heartbeat, cfg.Timings.Election = 50*time.Millisecond, 50*time.Millisecond
	n, err := node.New(cfg, nil)
	if err == nil {
		err = n.Open(context.Background())
	}
	if err != nil {
		log.Fatal(err)
	}
	<-n.Ready()
	if err := n.Close(context.Background()); err != nil {
		log.Fatal(err)
	}
}
GO
(cd "$work/src" && go build -o "$work/" ./found)
if [ -n "${IMCTL:-}" ]; then
	cp "$IMCTL" "$work/imctl"
else
	(cd "$work/src" && go build -pgo=off -o "$work/" ./cli/imctl)
fi
PATH=$work:$PATH

await() {
	for _ in $(seq 300); do
		"$@" >/dev/null 2>&1 && return
		sleep 0.2
	done
	echo "gave up waiting for: $*" >&2
	return 1
}

start() {
	imctl node start --name "$1" --data "$1" "${@:2}" >"$1.log" 2>&1 \
		--mesh 127.0.0.1:0 --client 127.0.0.1:0 --client-ws 127.0.0.1:0 --admin 127.0.0.1:0 &
}

connect() {
	imctl client connect --as "$1" --tenant "$2" "${@:3}" >/dev/null 2>&1 &
	await imctl route get "$1" --tenant "$2"
}

freeze() {
	local level=$1 n1 n2 group=()
	mkdir "$work/$level" && cd "$work/$level"
	export IMCTL_CONTEXT=$PWD/context.json
	found "$level"
	start n1 && n1=$!
	await grep -q 'msg=ready' n1.log
	await imctl cluster token create -q --ttl 24h

	# A member that is down.
	start n2 --non-voter --no-context --token "$(imctl cluster token create -q)" \
		--join "$(imctl node list -o json | jq -r '.[0].mesh')" && n2=$!
	await grep -q 'msg=ready' n2.log
	kill "$n2" && wait "$n2"
	await sh -c "imctl node list | grep -q 'n2.*down'"

	# The first half of everything ends up in a snapshot, the second half in the log after it.
	((level >= 2)) && group=(--group lobby)
	((level >= 16)) && imctl group set lobby --access open
	connect ann "" "${group[@]}"
	connect bob/phone acme
	connect gone ""
	imctl cluster settings --duplicate-login reject --target-voters 7
	((level >= 2)) && imctl cluster settings --one-per-class
	((level >= 3)) && imctl api key create --name "all of it" --scope admin >api.key
	((level >= 4)) && imctl route ban mallory --reason spam -y
	imctl raft snapshot

	imctl route kick gone -y
	connect zoë/tab:1 "" "${group[@]}"
	if ((level % 2 == 1)); then # settings that return to their zero values
		imctl cluster settings --duplicate-login replace
	else
		imctl cluster settings --one-per-class=false
	fi
	if ((level >= 3)); then
		imctl api key create --name sender --scope send,presence --tenant acme --ttl 8760h
		imctl api key create --name revoked --scope kick >revoked.key
		imctl api key revoke "$(imctl api key list -o json | jq -r '.[] | select(.name == "revoked").id')" -y
	fi
	if ((level >= 4)); then
		imctl route ban eve/phone --tenant acme --for 8760h -y
		imctl cluster token create -q --uses 3 --name n9 --non-voter
	fi

	jq -n --argjson level "$level" \
		--argjson status "$(imctl cluster status -o json)" \
		--argjson nodes "$(imctl node list -o json)" \
		--argjson routes "$(imctl route list -o json | jq -s flatten)" \
		--argjson tokens "$(imctl cluster token list -o json)" \
		--argjson keys "$(imctl api key list -o json)" \
		--argjson bans "$( ((level >= 4)) && imctl route bans -o json || echo '[]')" \
		'$ARGS.named' >"$out/folder-level$level.json"
	kill -9 "$n1" # so that the routes stay
	for pid in $(jobs -p); do kill -9 "$pid" 2>/dev/null || true; done
	wait || true
	# The lock and the marks would tell, rightly, that the sample is a copy of a running node's folder.
	rm -f n1/lock n1/mark-* "$out/folder-level$level.zip"
	{ printf '%s\n' n1 context.json; find . -maxdepth 1 -name '*.key'; } | zip -q -9 -X -r "$out/folder-level$level.zip" -@
}

for level; do
	freeze "$level" >/dev/null
done
