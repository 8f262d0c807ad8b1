package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"imroute/mesh"
	"imroute/mesh/identity"
	"imroute/node/datadir"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/cluster/discover"
)

// ErrRecoverNeedless is the error of CheckMajorityLost for a cluster that works.
var ErrRecoverNeedless = errors.New("this node must not be recovered")

// CheckMajorityLost comes before Recover. It asks at the addresses that a stopped node knows whether its cluster
// still works. listen may be nil.
func CheckMajorityLost(ctx context.Context, data string, listen mesh.PacketListener) (err error) {
	dir, err := openStopped(data)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	// A damaged folder cannot ask, and Recover reports what matters of that.
	s := &Self{cfg: Config{Dir: dir, ListenPacket: listen}}
	id, damage := s.loadIdentity(identity.NoKeys)
	if damage != nil {
		return nil //nolint:nilerr // see above
	}
	s.identity.Store(id)
	recovered, _ := dir.Recovered()
	next := uint32(recovered.Generation) + 2 // see Lineage.Count
	for _, a := range s.probeAll(ctx, atAny(knownAddrs(ctx, dir)), next) {
		if q := a.standing.Quorum; q != nil && q.Works && a.standing.Lineage < next { // a later lineage waits for this recovery
			return fmt.Errorf("%w: its cluster has a working majority, as the node at %s reports", ErrRecoverNeedless, a.addr)
		}
	}
	return context.Cause(ctx)
}

// recoveryCheckEvery separates the probes of watchRecovery.
const recoveryCheckEvery = 15 * time.Second

// watchRecovery lets a recovered node look for the cluster that it came from. If that has removed the node, none of
// its members dials it, and nobody would report that there are two clusters.
func (m *Member) watchRecovery(ctx context.Context) {
	if m.Lineage.givenUp == "" {
		return
	}
	for pause := time.Second; clock.Sleep(ctx, pause); pause = min(2*pause, recoveryCheckEvery) {
		for _, a := range m.self.probeAll(ctx, atAny(m.placesToLook(ctx)), m.Lineage.Count()) {
			_ = m.OnHello(a.node, a.addr, a.standing) // it notes the other cluster, and there is no connection to refuse
		}
	}
}

// knownAddrs returns where a folder expects other members.
func knownAddrs(ctx context.Context, dir *datadir.Dir) []string {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	// Each source may be missing, and the others still count.
	foundAt, _ := dir.Secret(datadir.FoundAt)
	addrs, _ := discover.Expand(ctx, net.DefaultResolver, strings.Fields(string(foundAt)))
	members, _ := dir.Members()
	for _, m := range members {
		if m.ID != dir.ID() && m.Mesh != "" {
			addrs = append(addrs, m.Mesh)
		}
	}
	return addrs
}
