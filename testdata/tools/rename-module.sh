#!/usr/bin/env bash
# Gives the Go module in the current folder another path: see "make module".
#
# The packages for npm, Python, Dart and the JVM are named imroute too, and keep that name. So a
# quoted "imroute/" changes only before a top-level folder of this module, before "...", or alone.
set -euo pipefail
go=${GO:-go}
OLD=$("$go" list -m) NEW=$1
export OLD NEW
"$go" mod edit -module "$NEW"
find . \( -name node_modules -o -name .git -o -path ./dist \) -prune -o \
	\( -name '*.go' -o -name '*.md' -o -name mutations.patch \) -exec perl -pi -e '
		s{("|go doc )\Q$ENV{OLD}\E(?=/((cli|docs|mesh|node|raftfsm|testdata)\b|\.\.\.|["`]))}{$1$ENV{NEW}}g;
		s{(-require |-replace )\Q$ENV{OLD}\E(?=[\@=])}{$1$ENV{NEW}}g;
	' {} +
(cd testdata/tools/compare && "$go" mod edit -droprequire "$OLD" -dropreplace "$OLD" -require "$NEW@v0.0.0" -replace "$NEW=../../..")
"$go" list -deps ./... >/dev/null
