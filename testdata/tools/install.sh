#!/usr/bin/env bash
# Installs the programs that the linters and the long tests use, unless they are there:
#
#	testdata/tools/install.sh [GROUP...]
#
# Each function install_GROUP below is a group. The default is all but gradle, which only a release needs,
# and restate, which only a comparison needs.
# Debian's packages need root, and the rest needs micromamba. The other tools are of use without
# those from conda-forge, so a failure there is an error only with STRICT=1.
set -euo pipefail
cd "$(dirname "$0")/../.."

has() {
	local program
	for program; do command -v "$program" >/dev/null || return 1; done
}

can_apt() { [ "$(id -u)" = 0 ] && has apt-get; }

# at_least VERSION COMMAND... refuses a program whose output names an older version.
at_least() {
	local want=$1 found
	shift
	has "$1" || return 0
	found=$("$@" 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)*' | sed -n 1p) || found=unknown
	if [ "$found" = unknown ] || [ "$(printf '%s\n' "$want" "$found" | sort -V | sed -n 1p)" != "$want" ]; then
		echo "$(command -v "$1") has version $found, but the tests and linters need $want or later: put a newer one on the PATH" >&2
		exit 1
	fi
}

# require is at_least for a program that this script does not install, because Debian's is too old.
require() {
	if ! has "$2"; then
		echo "the tests and linters need $2 $1 or later: put it on the PATH" >&2
		exit 1
	fi
	at_least "$@"
}

updated=
apt_get() {
	[ -n "$updated" ] || apt-get update -q
	updated=1
	apt-get -y -q "$@"
}

from_debian() { apt_get install --no-install-recommends "$@"; }

# unpack PACKAGE PATH... takes only programs from a package that would also start a service.
unpack() {
	local package=$1 dir
	shift
	dir=$(mktemp -d)
	(cd "$dir" && apt_get download "$package")
	dpkg-deb --fsys-tarfile "$dir"/*.deb | tar -x -C /usr/local/bin --strip-components=3 "$@"
	rm -r "$dir"
}

# from_conda NAME ARGUMENT... creates /opt/imroute-NAME.
from_conda() {
	local name=$1
	shift
	has micromamba && [ -w /opt ] || return 0
	if ! micromamba create -y -q -p "/opt/imroute-$name" --override-channels -c conda-forge "$@"; then
		echo "could not install $*" >&2
		[ -z "${STRICT:-}" ] || exit 1
	fi
}

# add_to_path NAME PROGRAM... links the programs of /opt/imroute-NAME that the PATH lacks.
add_to_path() {
	local bin=/opt/imroute-$1/bin program
	shift
	for program; do
		if ! has "$program" && [ -x "$bin/$program" ] && [ -w /usr/local/bin ]; then
			ln -sf "$bin/$program" /usr/local/bin/
		fi
	done
}

install_debian() {
	local packages=(
		e2fsprogs xfsprogs btrfs-progs strace nftables iproute2 chromium firefox-esr fonts-dejavu-core
		postgresql pgbouncer nginx haproxy podman rpm curl openssl shellcheck groff-base
		mosquitto-clients python3-paho-mqtt
		libwrap0 libdlt2 libcjson1 # for Mosquitto
	)
	if ! can_apt; then
		echo "install ${packages[*]}, and Prometheus with promtool" >&2
		exit 1
	fi
	dpkg -s "${packages[@]}" >/dev/null 2>&1 || from_debian "${packages[@]}"
	has systemd-analyze || from_debian systemd
	has promtool || unpack prometheus ./usr/bin/prometheus ./usr/bin/promtool
	has mosquitto || unpack mosquitto ./usr/sbin/mosquitto
}

# Neither Debian nor conda-forge has this version of Maven.
install_jvm() {
	if ! has javac mvn; then
		echo "install JDK 25 and Maven 3.10 to build the SDK for the JVM" >&2
		[ -z "${STRICT:-}" ] || exit 1
	fi
	at_least 25 javac --version
	at_least 3.10 mvn --batch-mode --version
}

install_dart() {
	local version=3.12.1
	at_least 3.7 dart --version
	if has dart; then return; fi
	from_conda dart --no-deps "dart-sdk=$version"
	# The package lacks this file, without which the analyzer does not start.
	if [ -w /opt/imroute-dart ]; then echo "$version" >/opt/imroute-dart/version; fi
	add_to_path dart dart
}

# Kubernetes and Docker Compose.
install_conda() {
	has etcd kube-apiserver docker-compose ||
		from_conda tools --no-deps etcd=3.4.16 kubernetes-server=1.34.3 kubernetes-client=1.34.3 docker-compose=5.5.1
	add_to_path tools etcd kube-apiserver kube-controller-manager kubectl docker-compose
}

install_helm() {
	has helm || from_conda helm --no-deps kubernetes-helm=4.2.0
	add_to_path helm helm
}

install_s3() {
	has weed || from_conda s3 --no-deps seaweedfs=4.18
	add_to_path s3 weed
}

install_gradle() {
	has gradle || from_conda gradle --no-deps gradle=9.3.1
	add_to_path gradle gradle
}

install_node() { require 26 node --version; }

# Only a benchmark needs Redis. Its package redis-server adds a service, and this link.
install_redis() {
	if has redis-server; then return; fi
	from_debian redis-tools
	ln -s /usr/bin/redis-check-rdb /usr/local/bin/redis-server
}

# Restate's makers publish their server on npm.
install_restate() {
	local dir=/opt/imroute-restate version=1.8.1 arch
	if has restate-server; then return; fi
	install_node
	arch=$(node --print process.arch)
	npm install --prefix $dir --ignore-scripts --no-audit --no-fund --loglevel=error "@restatedev/restate-server-linux-$arch@$version"
	ln -sfn "node_modules/@restatedev/restate-server-linux-$arch/bin" $dir/bin
	chmod +x $dir/bin/restate-server
	add_to_path restate restate-server
}

install_python() {
	local dir=/opt/imroute-python
	require 3.15 python3 --version
	if [ ! -w /opt ]; then return; fi
	[ "$($dir/bin/python3 --version 2>/dev/null)" = "$(python3 --version)" ] || python3 -m venv --clear $dir
	$dir/bin/python3 -m pip install -q --disable-pip-version-check -r node/admin/python/tests/requirements.txt
}

[ $# -gt 0 ] || set -- jvm dart conda helm s3 node python debian redis
for group; do
	if ! has "install_$group"; then
		echo "there is no group $group; choose from: $(compgen -A function install_ | cut -d_ -f2 | xargs)" >&2
		exit 2
	fi
	"install_$group"
done
