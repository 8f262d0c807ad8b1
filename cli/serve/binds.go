package serve

import (
	"cmp"
	"encoding/json"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/datadir"
)

// fixedPort tells whether an address has a port number other than 0.
func fixedPort(addr string) bool {
	_, port, err := net.SplitHostPort(addr)
	n, notNumber := strconv.Atoi(port)
	return err == nil && notNumber == nil && n >= 1 && n <= 65535
}

// binds are the listeners of a node, in the order of kit.Listeners.
func binds(c *node.Config) [4]*node.Bind {
	return [4]*node.Bind{&c.Mesh, &c.ClientTCP, &c.ClientWS, &c.Admin}
}

// explicitBinds tells whether the operator chose any address to listen at.
func (s *settings) explicitBinds() bool { return s.givenBinds() != [4]bool{} }

// givenBinds tells which addresses to listen at the operator chose, in the order of kit.Listeners.
func (s *settings) givenBinds() (given [4]bool) {
	for i, b := range binds(&s.Config) {
		given[i] = b.Bind != ""
	}
	return given
}

// explicitAdvertise tells whether the operator chose any address to advertise.
func (s *settings) explicitAdvertise() bool {
	return s.advertise+s.Mesh.Advertise+s.ClientTCP.Advertise+s.ClientWS.Advertise+s.Admin.Advertise != ""
}

// listenFile is a file in the data folder. It has the addresses that the node listened at last, and
// those that it advertised.
const listenFile = "listen.json"

type listenMemory struct {
	wire.Addrs
	Advertise *advertiseMemory `json:"advertise,omitempty"`
	LAN       bool             `json:"lan,omitempty"`     // the host was this machine's address on the LAN, which may have changed
	Follows   bool             `json:"follows,omitempty"` // the advertised address decided where the mesh listened
}

type advertiseMemory struct {
	All string `json:"all,omitempty"`
	wire.Addrs
}

func readListenMemory(data string) (had listenMemory, ok bool) {
	b, err := os.ReadFile(filepath.Join(data, listenFile))
	if err != nil { // there is nothing to remember
		return had, false
	}
	ok = json.Unmarshal(b, &had) == nil
	for _, addr := range kit.Listeners(&had.Addrs) {
		ok = ok && *addr != ""
		if !fixedPort(*addr) { // older versions also wrote port 0
			*addr = ""
		}
	}
	return had, ok
}

// tellMoved warns if a node listens at other addresses than the last time. Call it before
// rememberBinds. given are the addresses that the operator chose.
func tellMoved(s *settings, given [4]bool, log *slog.Logger) {
	had, ok := readListenMemory(s.Data)
	if !ok {
		if _, err := os.Stat(filepath.Join(s.Data, listenFile)); err == nil {
			log.Warn("cannot read where this node listened last, so it listens like a new node. Choose the addresses with --mesh, --client, --client-ws and --admin",
				"file", filepath.Join(s.Data, listenFile))
		}
		return
	}
	was := kit.Listeners(&had.Addrs)
	for i, now := range binds(&s.Config) {
		if *was[i] != now.Bind && i == 0 && s.follows {
			log.Warn("the mesh follows the advertised address, and has moved. --mesh chooses another", "was", *was[i], "now", now.Bind)
		} else if *was[i] != now.Bind && !given[i] && !s.lan {
			log.Warn("the former address of this node is taken, so it listens at another one. Is the node running already, from a copy of its data folder?",
				"listener", [4]string{"mesh", "client", "client-ws", "admin"}[i], "was", *was[i], "now", now.Bind)
		}
	}
}

// rememberedBinds fills in the addresses of the last start where the operator gave none. Advertised
// addresses are filled in only if the operator gave none at all.
func rememberedBinds(s *settings) {
	had, ok := readListenMemory(s.Data)
	if !ok {
		return
	}
	s.lan = s.lan || had.LAN && !s.explicitBinds()
	advertise := had.Advertise != nil && !s.explicitAdvertise()
	if advertise {
		s.advertise = had.Advertise.All
	}
	for i, b := range binds(&s.Config) {
		b.Bind = cmp.Or(b.Bind, *kit.Listeners(&had.Addrs)[i])
		if advertise {
			b.Advertise = *kit.Listeners(&had.Advertise.Addrs)[i]
		}
	}
}

// chooseBinds fills in the addresses that are not given: the former ones, else the default ones.
// Where one is taken, the node gets another port.
func chooseBinds(s *settings, given [4]bool) error {
	rememberedBinds(s)
	want := defaultBinds
	for i, addr := range kit.Listeners(&want) {
		*addr = cmp.Or(binds(&s.Config)[i].Bind, *addr)
	}
	if s.lan {
		want = onLAN(want, s.Discover.Interfaces, s.ClientTLS != node.ClientTLS{})
	}
	if s.follows {
		want.Mesh = meshBindFor(cmp.Or(s.Mesh.Advertise, s.advertise), want.Mesh, s.lan)
	}
	for i, addr := range kit.Listeners(&want) {
		if given[i] {
			*addr = ""
		}
	}
	got, release, err := kit.HoldAddrs(want)
	if err != nil {
		return kit.Fail("ports", "choose the addresses with --mesh, --client, --client-ws and --admin", "%w", err)
	}
	release()
	for i, b := range binds(&s.Config) {
		if !given[i] {
			b.Bind = *kit.Listeners(&got)[i]
		}
	}
	return nil
}

// boundPort returns told, with the port of bound if told has none.
func boundPort(told, bound string) string {
	if fixedPort(told) {
		return told
	}
	host, _, err := net.SplitHostPort(told)
	_, port, err2 := net.SplitHostPort(bound)
	if err != nil || err2 != nil {
		return bound
	}
	return net.JoinHostPort(host, port)
}

// rememberBinds writes the file that readListenMemory reads. bound has the addresses that the node
// listens at.
func rememberBinds(s settings, bound wire.Addrs) error {
	m := listenMemory{LAN: s.lan, Follows: s.follows}
	if s.explicitAdvertise() {
		m.Advertise = &advertiseMemory{All: s.advertise}
	}
	for i, b := range binds(&s.Config) {
		*kit.Listeners(&m.Addrs)[i] = boundPort(b.Bind, *kit.Listeners(&bound)[i])
		if m.Advertise != nil {
			*kit.Listeners(&m.Advertise.Addrs)[i] = b.Advertise
		}
	}
	b, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return datadir.WriteFileAtomic(filepath.Join(s.Data, listenFile), append(b, '\n'), 0o600)
}
