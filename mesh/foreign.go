package mesh

import (
	"crypto/tls"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// A cluster keeps dialling each of its members. If a node of another cluster answers there, the dialler ends the
// handshake before it shows its certificate. So it names its cluster in the TLS server name, which is all that the
// other node gets to see.

const serverSuffix = ".imroute"

func serverName(cluster uint64) string { return fmt.Sprintf("%016x%s", cluster, serverSuffix) }

// foreignLasts is many times the longest pause between two dials.
const foreignLasts = 15 * time.Second

// foreignDial is an attempt of another cluster to reach its member at this node's address.
type foreignDial struct {
	cluster uint64
	from    string
	at      time.Time
}

func (m *Mesh) noteDial(h *tls.ClientHelloInfo) {
	name, named := strings.CutSuffix(h.ServerName, serverSuffix)
	if cluster, err := strconv.ParseUint(name, 16, 64); named && err == nil && cluster != m.identity.Load().Cluster {
		m.foreign.Store(&foreignDial{cluster, h.Conn.RemoteAddr().String(), time.Now()})
	}
}

// ExpectedBy returns another cluster that looks for one of its members at this node's address, and where it dials
// from. The cluster is 0 if there is none. The claim is not authenticated, so only report it.
func (m *Mesh) ExpectedBy() (cluster uint64, from string) {
	if d := m.foreign.Load(); d != nil && time.Since(d.at) < foreignLasts {
		return d.cluster, d.from
	}
	return 0, ""
}
