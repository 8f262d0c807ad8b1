package mosquitto

import (
	"bytes"
	"cmp"
	"slices"

	"imroute/node/textfile"
)

// logins say whom a listener admits, and what its clients may do.
type logins struct {
	passwords, acl line // that name the files
	anonymous      bool
	byCertificate  bool   // the certificate names the user, and no password is checked
	lines          []line // that all this comes from
}

// obstacle is why a listener is left out.
type obstacle struct {
	line line
	why  string
}

// loginsOf returns the logins of one of Mosquitto's listeners.
func (b *broker) loginsOf(l *listener) (logins, *obstacle) {
	s, plugins := b.scope, slices.Concat(b.globalPlugins, b.plugins, l.plugins)
	if b.on("per_listener_settings") {
		s = l.scope
	}
	anonymous := cmp.Or(l.options["listener_allow_anonymous"], s.options["allow_anonymous"])
	in := logins{
		passwords: s.options["password_file"], acl: s.options["acl_file"], anonymous: isTrue(anonymous),
		byCertificate: l.on("use_identity_as_username") || l.on("use_subject_as_username"), lines: []line{anonymous},
	}
	for _, p := range plugins {
		file := map[string]*line{passwordPlugin: &in.passwords, aclPlugin: &in.acl}[p.kind]
		switch {
		case p.kind == sqlitePlugin:
			b.report.add(p.line, Unneeded, "sessions and retained messages are always stored, in --data")
			continue
		case file == nil:
			return in, &obstacle{p.line, "a node runs no plugins; use a password file and an ACL file, or --login-webhook"}
		case p.file.value == "":
			return in, &obstacle{p.line, "the plugin has no file"}
		case file.given():
			return in, &obstacle{p.line, "a node has one password file and one ACL file; join the files"}
		}
		*file = p.file
		in.lines = append(in.lines, p.line)
	}
	// Mosquitto 2 admits everybody if no listener is configured. Version 1 did not with a password file.
	if !l.line.given() && !anonymous.given() {
		if in.anonymous = !in.passwords.given(); !in.anonymous {
			b.report.add(in.passwords, Differs, `clients need a password; add "allow_anonymous true" if some have none`)
		}
	}
	if in.byCertificate {
		in.passwords, in.anonymous = line{}, false
		in.lines = append(in.lines, s.options["password_file"])
	}
	return in, b.checkLogins(l, in)
}

func (b *broker) checkLogins(l *listener, in logins) *obstacle {
	if prefixes := b.options["clientid_prefixes"]; prefixes.given() {
		return &obstacle{prefixes, "a node admits every client id"}
	}
	if !in.anonymous && !in.byCertificate && !in.passwords.given() {
		return &obstacle{l.line, `Mosquitto 2 admits nobody here; add a password_file or "allow_anonymous true"`}
	}
	if option := l.options["use_username_as_clientid"]; isTrue(option) && in.acl.given() {
		const maxACL = 64 << 20
		acl, err := textfile.Read(b.pathOf(in.acl), maxACL)
		if err != nil {
			return &obstacle{option, "the ACL file cannot be checked for %c: " + err.Error()}
		}
		if bytes.Contains(acl, []byte("%c")) {
			return &obstacle{option, "at a node, clients choose their ids; write %u for %c in the ACL file"}
		}
	}
	return nil
}

// pathOf returns the path of the file that a line names, or "" for the zero line.
func (b *broker) pathOf(l line) string {
	if !l.given() {
		return ""
	}
	path, _, _ := locate(l.value, b.home)
	return path
}

// fit checks that the node's files give a listener's clients no more than they had. They may give less
// where the listener had no file.
func (b *broker) fit(l *listener, in, node logins) *obstacle {
	for _, own := range []struct{ has, gets line }{{in.passwords, node.passwords}, {in.acl, node.acl}} {
		if own.has.given() && b.pathOf(own.has) != b.pathOf(own.gets) {
			return &obstacle{own.has, "all listeners of a node share one password file and one ACL file; give them the same"}
		}
	}
	if !in.passwords.given() && !in.byCertificate && node.passwords.given() {
		b.report.add(l.line, Action, "clients that send a user name now need its password from %s", b.pathOf(node.passwords))
	}
	if !in.acl.given() && node.acl.given() {
		b.report.add(l.line, Action, "its clients now have only the rights in %s", b.pathOf(node.acl))
	}
	return nil
}
