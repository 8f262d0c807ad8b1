#!/usr/bin/env bash
# Makes the samples of a cluster with MQTT clients, with the imctl of a release:
#
#	testdata/formats/freeze-mqtt.sh PATH/TO/imctl FORMAT
#
# It writes testdata/formats/FORMAT/mqtt. Never run it again for a released format. Needs curl, python3,
# zip, Mosquitto's clients and PostgreSQL. node/internal/test/e2e/upgradetest/mqtt_sample_test.go reads the
# samples, and knows the story.
#
#	embedded.zip   the data folder of a killed node with the embedded store
#	backup         a backup of that node
#	postgres.zip   the data folder after the same story with PostgreSQL
#	postgres.sql   a dump of that database
set -euo pipefail
imctl=$(realpath "$1") format=$2
out=$(realpath "$(dirname "$0")")/$format/mqtt
# shellcheck source=testdata/formats/one-node.sh
. "$(dirname "$0")/one-node.sh"
mqtt=$(port)

pub() { mosquitto_pub -h "${mqtt%:*}" -p "${mqtt#*:}" "$@"; }
sub() { mosquitto_sub -h "${mqtt%:*}" -p "${mqtt#*:}" "$@"; }

api() { curl -fsS -X "$1" "http://$admin/v1/$2" -H 'Content-Type: application/json' "${@:3}"; }

revisions() {
	local messages=users/alice/conversations/user/carol
	say --as alice --to carol 'helo'
	api PUT $messages/1 -d '{"payload":"hello"}'
	api PUT $messages/1/reactions/wave
	api POST messages -d '{"from":"alice","to":"carol","keep":true,"open":true,"payload":"It"}'
	api POST $messages/2/append -d '{"offset":2,"payload":" is 42.","end":true}'
	ctl group set board --history all --data '{"title":"Board"}'
}

authors_and_order() {
	local messages=users/bot/conversations/user/dave
	api POST messages -d '{"from":"bot","to":"dave","keep":true,"payload":"running","data":{"job":17}}'
	api PUT $messages/1 -H 'Imroute-Order: job:2' -d '{"payload":"done"}'
	api POST messages -d '{"from":"bot","to":"dave","open":true,"key":"answer","author":"first","stoppable_by":"dave","payload":"So"}'
	api POST $messages/2/append -d '{"author":"first","offset":2,"payload":" far"}'
	api PUT $messages/2/data -d '{"author":"first","data":{"sources":["faq"]}}'
	api POST $messages/2/append -d '{"end":true}'
	api PUT cursors/search -d '{"position":"1798284200365015"}'
}

# Retention deletes the first of two ended memberships, which gives the embedded store rows of version 8.
pruned_membership() {
	ctl group add shift erin
	for text in first second; do
		ctl group add shift frank
		say --as erin --group shift $text
		ctl group remove shift frank
	done
	say --as erin --group shift last
	ctl store keep --group shift --count 1
	until [ "$(ctl store changes | grep -c frank)" -lt 4 ]; do sleep 1; done
}

story() {
	# Persistent sessions, whose clients leave at once.
	sub -V 311 -i meter -c -E -q 1 -t 'plant/#'
	sub -V 5 -i panel -c -E -q 2 -t 'alarm/+' -D subscribe subscription-identifier 7
	# shellcheck disable=SC2016
	sub -V 5 -i worker -c -E -q 1 -t '$share/crew/jobs/#'

	pub -V 311 -q 1 -t plant/1/valve -m open
	printf '\x00\xff\xfe' | pub -V 311 -q 1 -t plant/2/raw -s
	pub -V 5 -q 2 -t alarm/fire -m 'hall b' -D publish content-type text/plain -D publish user-property floor 2
	pub -V 5 -q 1 -t jobs/print -m 'job 1'
	pub -V 5 -q 1 -r -t home/küche -m 21.5 -D publish user-property unit °C
	pub -V 311 -q 1 -r -t home/cellar -m 'to be deleted'
	pub -V 311 -q 1 -r -t home/cellar -n

	say --as alice --to bob 'hello bob'
	ctl group add board alice
	ctl group set board --access members
	ctl group mute board alice
	ctl user block bob mallory
	[ "$format" -lt 4 ] || revisions
	[ "$format" -lt 5 ] || authors_and_order
	[ "$format" -lt 6 ] || pruned_membership

	# This client is connected when its node dies, so its will is due at the next start.
	mosquitto_sub -h "${mqtt%:*}" -p "${mqtt#*:}" -V 5 -i pump -t home/küche -C 2 \
		--will-topic status/pump --will-payload offline --will-qos 1 --will-retain >pump.out &
	pump=$!
	until [ -s pump.out ]; do
		kill -0 "$pump"
		sleep 0.2
	done
}

freeze() { # NAME
	crash
	kill -9 "$pump"
	wait "$pump" 2>/dev/null || true
	zip_folder "$1"
	rm pump.out
}

start n1 --mqtt "$mqtt"
story
ctl cluster backup "$out/backup"
freeze embedded

start_postgres
start n1 --mqtt "$mqtt" --store "$url"
story
freeze postgres
dump_postgres >"$out/postgres.sql"
chmod 644 "$out"/*
