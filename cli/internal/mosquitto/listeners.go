package mosquitto

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// candidate is a listener that a node can express, if it agrees with the others.
type candidate struct {
	*listener
	logins logins
}

// translateListeners sets the listeners, and the logins that they share.
func (t *translation) translateListeners() {
	var candidates []candidate
	for _, l := range t.listeners {
		in, stop := t.loginsOf(l)
		if stop = cmp.Or(checkTransport(l), stop); stop != nil {
			t.leaveOut(l, stop)
			continue
		}
		candidates = append(candidates, candidate{l, in})
	}
	node := sharedLogins(candidates)
	var crl line
	var kept []candidate
	for _, c := range candidates {
		own := c.revocations()
		if own.given() && crl.given() && t.pathOf(own) != t.pathOf(crl) {
			t.leaveOut(c.listener, &obstacle{own, "a node has one file of revocation lists; join the files"})
		} else if stop := t.fit(c.listener, c.logins, node); stop != nil {
			t.leaveOut(c.listener, stop)
		} else {
			kept, crl = append(kept, c), cmp.Or(crl, own)
			t.settings.Anonymous = t.settings.Anonymous || c.logins.anonymous
			t.report.carried(own, c.logins.passwords, c.logins.acl)
		}
	}
	if len(kept) == 0 {
		return
	}
	t.settings.PasswordFile, t.settings.ACLFile, t.settings.CRL = t.file(node.passwords), t.file(node.acl), t.file(crl)
	for _, c := range kept {
		t.settings.Listeners = append(t.settings.Listeners, t.address(c))
	}
	if !slices.ContainsFunc(kept, func(c candidate) bool { return !c.webSocket() }) {
		t.settings.Listeners = append(t.settings.Listeners, "mqtt://127.0.0.1:1883")
		t.report.add(line{}, Action,
			"a node needs a listener for TCP, so it also admits programs of its own machine at 127.0.0.1:1883")
	}
}

// sharedLogins chooses the files of the node. Listeners on the network come first, because their clients
// are the hardest to change.
func sharedLogins(candidates []candidate) logins {
	for _, local := range []bool{false, true} {
		for _, c := range candidates {
			if c.local() == local && c.logins.passwords.given() {
				return c.logins
			}
		}
	}
	for _, c := range candidates {
		if c.logins.acl.given() {
			return c.logins
		}
	}
	return logins{}
}

func (t *translation) leaveOut(l *listener, stop *obstacle) {
	t.leftOut++
	where := "at " + l.host
	if l.port != 0 {
		where = "on port " + strconv.Itoa(l.port)
	}
	t.report.add(stop.line, Action, "the listener %s is left out: %s", where, stop.why)
	if l.line.given() && l.line != stop.line {
		t.report.add(l.line, Action, "left out because of %s", stop.line.place())
	}
}

func (l *listener) webSocket() bool { return l.options["protocol"].word() == "websockets" }

func (l *listener) encrypted() bool { return l.options["certfile"].given() }

func (l *listener) local() bool {
	ip, err := netip.ParseAddr(l.host)
	return l.host == "localhost" || l.networkInterface() == "lo" || err == nil && ip.IsLoopback()
}

// interfaceName matches the usual names, because the file may be from another machine.
var interfaceName = regexp.MustCompile(`^(lo|(lo|eth|wlan|br|bond|tun|tap|wg|en|end)\d+(\.\d+)?|(en|wl)[ops]\d\w*|docker0)$`)

// address returns the listener's host, unless that is the name of an interface.
func (l *listener) address() string {
	if _, err := net.InterfaceByName(l.host); err == nil || interfaceName.MatchString(l.host) {
		return ""
	}
	return l.host
}

// networkInterface returns the name of the interface to which the listener is bound, or "".
func (l *listener) networkInterface() string {
	name := l.options["bind_interface"].value
	if name == "" && l.address() == "" {
		return l.host
	}
	return name
}

// revocations returns the crlfile, if certificates are checked at all.
func (l *listener) revocations() line {
	if !l.on("require_certificate") {
		return line{}
	}
	return l.options["crlfile"]
}

var hostName = regexp.MustCompile(`^[\w.-]*$`)

// checkTransport checks all of a listener but its logins.
func checkTransport(l *listener) *obstacle {
	o := l.options
	for _, known := range obstacles {
		if o[known.name].given() {
			return &obstacle{o[known.name], known.why}
		}
	}
	_, notIP := netip.ParseAddr(l.host)
	switch {
	case l.port == 0:
		return &obstacle{l.line, "a node has no Unix sockets; use a port at 127.0.0.1"}
	case notIP != nil && !hostName.MatchString(l.host):
		return &obstacle{l.line, "its host is no name or IP address"}
	case o["protocol"].given() && o["protocol"].word() != "mqtt" && !l.webSocket():
		return &obstacle{o["protocol"], "a node speaks MQTT over TCP and WebSocket"}
	case o["certfile"].given() != o["keyfile"].given():
		return &obstacle{cmp.Or(o["certfile"], o["keyfile"]), "TLS needs both certfile and keyfile"}
	case l.on("require_certificate") && !l.encrypted():
		return &obstacle{o["require_certificate"], "certificates need TLS, with certfile and keyfile"}
	case l.on("require_certificate") && !o["cafile"].given():
		return &obstacle{cmp.Or(o["capath"], o["require_certificate"]), "put the authorities into one cafile"}
	}
	for _, name := range []string{"use_identity_as_username", "use_subject_as_username"} {
		if l.on(name) && !l.on("require_certificate") {
			return &obstacle{o[name], `Mosquitto admits nobody without "require_certificate true"`}
		}
	}
	return nil
}

// address returns a listener as --mqtt-listener takes it.
func (t *translation) address(c candidate) string {
	o := c.options
	t.report.carried(c.logins.lines...)
	t.report.carried(c.line, o["port"], o["bind_address"], o["protocol"], o["socket_domain"], o["require_certificate"],
		o["use_identity_as_username"], o["use_subject_as_username"], o["use_username_as_clientid"])
	chains := t.chainsOf(c.listener)
	t.remarkOn(c, chains)

	host := cmp.Or(c.address(), map[string]string{"ipv4": "0.0.0.0", "ipv6": "::"}[o["socket_domain"].word()])
	address := url.URL{Scheme: "mqtt", Host: net.JoinHostPort(host, strconv.Itoa(c.port))}
	if c.webSocket() {
		address.Scheme = "ws"
	}
	query := url.Values{}
	if name := c.networkInterface(); name != "" {
		query.Set("interface", name)
	}
	if c.encrypted() {
		address.Scheme += "s"
		query.Set("cert", t.file(o["certfile"]))
		query.Set("key", t.file(o["keyfile"]))
	}
	if len(chains) > 0 {
		query.Set("chain", t.file(chains[0]))
	}
	if c.on("require_certificate") {
		query.Set("client-cert", "required")
		query.Set("client-ca", t.file(o["cafile"]))
		query.Set("identity", c.identity())
	}
	if t.settings.Anonymous && !c.logins.anonymous {
		query.Set("anonymous", "false")
	}
	address.RawQuery = strings.ReplaceAll(query.Encode(), "%2F", "/")
	return address.String()
}

func (l *listener) identity() string {
	switch {
	case l.on("use_identity_as_username"):
		return "user"
	case l.on("use_subject_as_username"):
		return "subject"
	}
	return "none"
}

// remarkOn notes what is different about a listener that is carried over.
func (t *translation) remarkOn(c candidate, chains []line) {
	o := c.options
	ip, _ := netip.ParseAddr(c.host)
	switch {
	case !c.line.given():
		t.report.add(line{}, Differs, "no listener is configured, so the node serves only its own machine, as Mosquitto 2 does")
	case c.address() != "" && !c.local() && !ip.IsUnspecified():
		t.report.add(c.line, Action, "%s belongs to one machine: give each node its own address", c.host)
	}
	if name := c.networkInterface(); name != "" {
		t.report.add(cmp.Or(o["bind_interface"], c.line), Differs,
			"each node needs an interface %s, and listens at the addresses that it has when the node starts", name)
	}
	if c.on("use_username_as_clientid") {
		t.report.add(o["use_username_as_clientid"], Differs,
			"clients keep their ids, so a user can have several connections and sessions")
	}
	if len(chains) > 1 {
		t.report.add(chains[1], Action, "the node completes its certificate chain only from cafile: add this folder's intermediates to it")
	}
	if !c.on("require_certificate") {
		for _, name := range []string{"cafile", "capath", "crlfile"} {
			if o[name].given() && !slices.Contains(chains, o[name]) {
				t.report.add(o[name], Unneeded, "clients show no certificate here, and the node's own needs nothing from it")
			}
		}
	} else if o["capath"].given() {
		t.report.add(o["capath"], Action, "only the authorities in cafile are trusted: add those of this folder to it")
	}
}
