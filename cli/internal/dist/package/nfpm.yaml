# The .deb and the .rpm. Paths start in the folder that becomes the archive.
name: imroute
arch: ${PACKAGE_ARCH}
version: ${PACKAGE_VERSION}
version_schema: none
section: net
maintainer: imroute maintainers
description: |-
  cluster that routes messages to the process that holds an id
  The nodes hold client connections, agree through Raft on who owns each id,
  and send each message straight to its owner.
umask: 0o022
contents:
  - {src: imctl, dst: /usr/bin/imctl, file_info: {mode: 0o755}}
  - {src: package/imroute.service, dst: /usr/lib/systemd/system/imroute.service, file_info: {mode: 0o644}}
  # The settings may have a database's password.
  - {dst: /etc/imroute, type: dir, file_info: {mode: 0o750, group: imroute}}
  - {src: package/imroute.yaml, dst: /etc/imroute/imroute.yaml, type: config|noreplace, file_info: {mode: 0o640, group: imroute}}
  - {src: man/man1/*.gz, dst: /usr/share/man/man1/, file_info: {mode: 0o644}}
  - {src: completions/imctl.bash, dst: /usr/share/bash-completion/completions/imctl, file_info: {mode: 0o644}}
  - {src: completions/imctl.fish, dst: /usr/share/fish/vendor_completions.d/imctl.fish, file_info: {mode: 0o644}}
  - {src: completions/imctl.zsh, dst: /usr/share/zsh/vendor-completions/_imctl, packager: deb, file_info: {mode: 0o644}}
  - {src: completions/imctl.zsh, dst: /usr/share/zsh/site-functions/_imctl, packager: rpm, file_info: {mode: 0o644}}
  # With a slash at the end of dst, nfpm would drop the folders.
  - {src: package/manual/*, dst: /usr/share/doc/imroute, file_info: {mode: 0o644}}
  - {src: "{THIRD-PARTY,LICEN}*", dst: /usr/share/doc/imroute/, file_info: {mode: 0o644}}
scripts:
  preinstall: package/preinstall.sh
  postinstall: package/reload.sh
  preremove: package/preremove.sh
  postremove: package/reload.sh
# What the scripts run. preinstall.sh runs before dpkg looks at plain dependencies. Debian always has
# sh, id and grep; under rpm the script needs no grep. systemctl is called only where systemd runs.
deb:
  predepends: [passwd]
overrides:
  rpm: {depends: [/bin/sh, /usr/bin/id, /usr/sbin/useradd]}
