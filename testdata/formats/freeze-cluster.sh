#!/usr/bin/env bash
# Makes the sample of a cluster of three nodes, with the imctl of a release:
#
#	testdata/formats/freeze-cluster.sh PATH/TO/imctl FORMAT
#
# It writes testdata/formats/FORMAT/cluster. Never run it again for a released format. Needs jq, zip,
# Mosquitto's clients, and Linux for the addresses 127.1.0.x. The keys in the sample protect nothing.
# node/internal/test/e2e/upgradetest/cluster_sample_test.go reads it, and knows the story.
#
#	folders.zip    the data folders, and an API key. n3 has stopped in order, and the others were killed
#	answers.json   what the release itself reported
set -euo pipefail
imctl=$(realpath "$1") format=$2
out=$(realpath "$(dirname "$0")")/$format/cluster
work=$(mktemp -d)
trap 'jobs -p | xargs -r kill -9; rm -rf "$work"' EXIT
mkdir -p "$out"
cd "$work"
export IMCTL_CONTEXT=$work/context.json

ctl() { "$imctl" --timeout 1m --yes "$@"; }
say() { "$imctl" client send --keep --timeout 1m --addr 127.1.0.2:7901 --client-token "$(ctl client token "$1")" --as "$@"; }
mosquitto() { "mosquitto_$1" -h 127.1.0.2 -p 1883 -V 5 -i "$2" -u "$2" -P "$(ctl client token "$2")" "${@:3}"; }

await() {
	for _ in $(seq 300); do
		"$@" >/dev/null 2>&1 && return
		sleep 0.2
	done
	echo "gave up waiting for: $*" >&2
	return 1
}

start() { # NUMBER [FLAG...]
	local host=127.1.0.$1 mqtt=()
	[ "$format" -lt 3 ] || mqtt=(--mqtt "$host:1883")
	"$imctl" node start --name "n$1" --data "n$1" "${mqtt[@]}" "${@:2}" >"n$1.log" 2>&1 \
		--mesh "$host:7900" --client "$host:7901" --client-ws "$host:7902" --admin "$host:7903" &
	pids+=($!)
	await grep -q 'msg=ready' "n$1.log"
}

has_three_copies() {
	ctl cluster status -o json | jq -e '.voters == 3' &&
		ctl store verify -o json | jq -e '.agree and (.nodes | length) == 3'
}

pids=()
start 1 --bootstrap
for number in 2 3; do
	start $number --no-context --join 127.1.0.1:7900 --token "$(ctl cluster token create -q)"
done

say alice --to bob 'hello bob'
ctl group add team alice
ctl group add team bob
ctl route ban mallory --reason spam
ctl api key create --name shop --scope admin >api.key
await has_three_copies

# n1 will start from a snapshot of the routing table, and the others from their logs.
ctl raft snapshot
ctl cluster settings --one-per-class --target-voters 3
ctl route ban eve/phone --tenant acme
say bob --to alice 'grüß dich'
say alice --group team 'to all'
if [ "$format" -ge 3 ]; then
	mosquitto sub meter -c -E -q 1 -t 'plant/#'
	mosquitto pub valve -q 1 -t plant/valve -m open
	mosquitto pub valve -q 1 -r -t state/valve -m on
fi
await has_three_copies

jq -n --argjson status "$(ctl cluster status -o json)" \
	--argjson nodes "$(ctl node list -o json)" \
	--argjson keys "$(ctl api key list -o json)" \
	--argjson bans "$(ctl route bans -o json)" \
	--argjson pages "$({ ctl -o json history bob --with alice && ctl -o json history bob --group team; } | jq -s .)" \
	'$ARGS.named + {level: $status.feature_level}' >"$out/answers.json"

kill "${pids[2]}"
wait "${pids[2]}"
kill -9 "${pids[0]}" "${pids[1]}"
wait 2>/dev/null || true
# The locks and the marks would tell, rightly, that the folders are copies of running nodes' folders.
rm -f n?/lock n?/mark-* "$out/folders.zip"
zip -q -9 -X -r "$out/folders.zip" n1 n2 n3 api.key
