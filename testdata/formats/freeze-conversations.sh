#!/usr/bin/env bash
# Makes the samples of stored conversations with the imctl of a release:
#
#	testdata/formats/freeze-conversations.sh PATH/TO/imctl FORMAT
#
# It writes testdata/formats/FORMAT/conversations. Never run it again for a released format.
# Needs curl, jq, python3 and PostgreSQL. node/internal/store/contracttest/frozen_test.go reads the samples.
#
#	folder.zip     the folder "history" of a killed node. Pebble and a snapshot have the first
#	               part of the story, and only the log has the second
#	backup         a backup of that node
#	postgres.sql   a dump of the same story in PostgreSQL
#	*.json         what the release itself answered about the messages
#	api-key        the key that the backup has; it opens no cluster but one restored from there
#
# contents.txt and upgraded.txt say what the story must leave behind. They are derived from the
# story, not generated.
set -euo pipefail
imctl=$(realpath "$1") format=$2
out=$(realpath "$(dirname "$0")")/$format/conversations
# shellcheck source=testdata/formats/one-node.sh
. "$(dirname "$0")/one-node.sh"

first_part() {
	say --as alice/phone --to bob --key first 'hello bob'
	say --as bob --to alice "$(printf 'long %.0s' $(seq 40))" # Pebble keeps it in a blob file
	say --as alice/phone --to bob 'a mistake'
	ctl history recall alice 3 --with bob
	ctl history read bob 1 --with alice
	ctl group add team alice
	ctl group add team carol
	say --as alice --group team 'before bob'
	ctl group add team bob
	say --as carol --group team 'grüß dich'
	say --as alice --group team --pass-on user/bob/2 'see this'
	ctl group remove team carol
	printf '\x00\xff\xfe' | say --tenant acme --as alice --to bob -
	say --as dave --to erin --key forgotten 'to be forgotten'
	ctl history forget dave
	ctl store keep --age 100y --count 1000
	ctl store keep --tenant acme --bytes 1MiB
	if [ "$format" -ge 3 ]; then
		ctl store quota --tenant acme --max 1MiB
	fi
}

second_part() {
	say --as bob --to alice --key last 'only in the log'
	say --as bob --group team 'me too'
	ctl history recall carol 2 --group team
	ctl history read bob 3 --group team
	ctl group add --tenant acme crew bob
	ctl store keep --group team --forever
}

answers() {
	{
		ctl -o json history bob --with alice
		ctl -o json history alice --group team
		ctl -o json history bob --group team
		ctl -o json history bob --with alice --tenant acme
	} | jq -s .
}

# A restore is the only way to make a node write a snapshot of so little.
start d1
first_part
ctl cluster backup half
crash
start d2
ctl cluster restore half
second_part
answers >"$out/embedded.json"
crash
(cd d2/history && python3 -m zipfile -c "$out/folder.zip" raft state)

start d2
ctl cluster settings --duplicate-login reject --one-per-class --target-voters 3
ctl api key create --name shop --scope send,history --tenant acme >"$out/api-key"
ctl route ban mallory --tenant acme --reason spam
ctl cluster backup "$out/backup"
crash

start_postgres
start d3 --store "$url"
first_part
second_part
answers >"$out/postgres.json"
crash
dump_postgres >"$out/postgres.sql"
chmod 644 "$out"/*
