#!/usr/bin/env bash
# Makes the samples of durable ids with the imctl and the Go library of a release:
#
#	testdata/formats/freeze-durable.sh PATH/TO/imctl FORMAT COMMIT
#
# It writes testdata/formats/FORMAT/durable. Never run it again for a released format. Needs git, go, curl,
# python3, zip and PostgreSQL. write_durable.go has most of the story, and
# node/internal/test/e2e/upgradetest/durable_sample_test.go reads the samples.
#
#	embedded.zip   the data folder of a killed node with the embedded store
#	backup         a backup of that node
#	postgres.zip   the data folder after the same story with PostgreSQL
#	postgres.sql   a dump of that database
#	written.txt    the time at which the script ended. Keys and due times count from shortly before
set -euo pipefail
imctl=$(realpath "$1") format=$2 commit=$3
here=$(realpath "$(dirname "$0")")
out=$here/$format/durable

source=$(mktemp -d)
git -C "$here/../.." archive "$commit" | tar -x -C "$source"
cp "$here/write_durable.go" "$source"
go -C "$source" build -o program write_durable.go
# shellcheck source=testdata/formats/one-node.sh
. "$here/one-node.sh"
mv "$source/program" .
rm -r "$source"

export IMROUTE_SECRET='this secret protects nothing'
founding=(--cluster sample --join "$mesh" --bootstrap-expect 1)

post() { curl -fsS "http://$admin/v1/$1" -H 'Content-Type: application/json' -d "$2"; }

await_no_holders() {
	until [ "$(ctl route list -o json | grep -c '"client"')" = 0 ]; do sleep 0.2; done
}

story() {
	./program "$mesh" work | {
		read -r
		post requests '{"to":"counter-http","payload":"add","key":"first"}'
		post requests '{"to":"counter-http","payload":"add"}'
	}
	./program "$mesh" crash
	await_no_holders
	./program "$mesh" queue

	local id soon
	for id in order-1 printer; do
		post messages '{"to":"'$id'","keep":true,"key":"'$id'/from-api","payload":"from-api"}'
		say --as ann --to $id --key $id/from-ann from-ann
	done
	soon=$(date -u -d '61 minutes' +%FT%TZ)
	for id in order-scheduled bob; do
		post messages '{"from":"ann","to":"'$id'","schedule":"reminder","due":"'"$soon"'","payload":"reminder"}'
	done
	./program "$mesh" check
}

start n1
story
ctl cluster backup "$out/backup"
crash
zip_folder embedded

start_postgres
start n1 --store "$url"
story
crash
zip_folder postgres
dump_postgres >"$out/postgres.sql"
date -u +%FT%TZ >"$out/written.txt"
chmod 644 "$out"/*
