package cluster

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"imroute/node/datadir"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/cluster/discover"
)

// seenCluster returns where this node once saw a member of the cluster that it looks for, or "".
// The record is tied to the cluster's name, because the secret may be replaced.
func (s *Self) seenCluster() string {
	b, _ := s.cfg.Dir.Secret(datadir.SeenCluster) // most folders have none
	cluster, addr, _ := strings.Cut(string(b), "\n")
	if cluster != s.lan.key.Cluster() {
		return ""
	}
	return strings.TrimSpace(addr)
}

// KeepSeenCluster persists that a member was seen at an address.
func (s *Self) KeepSeenCluster(addr string) error {
	return keepSeenCluster(s.cfg.Dir, s.lan.key.Cluster(), addr)
}

func keepSeenCluster(dir *datadir.Dir, cluster, addr string) error {
	return dir.SetSecret(datadir.SeenCluster, []byte(cluster+"\n"+addr+"\n"))
}

// keepFounded records when the cluster was founded, in Unix seconds, and the name of this machine. 0 is unknown.
func (s *Self) keepFounded(unix int64) error {
	if unix <= 0 {
		return s.cfg.Dir.RemoveSecret(datadir.Founded)
	}
	s.lan.founded.Store(unix)
	host, _ := os.Hostname() // stays unknown
	return s.cfg.Dir.SetSecret(datadir.Founded, fmt.Appendf(nil, "%d\n%s\n", unix, host))
}

// loadFounded reads what keepFounded recorded. Without a record, the time at which this node became a member stands in.
//
// A copy of a cluster of one node, as on a machine from an image, is as old as the copy. An image is often older than
// the cluster that it was made for. A new address alone proves no copy, so it only decides a tie with the original.
func (s *Self) loadFounded() error {
	dir := s.cfg.Dir
	var unix int64
	var recordedOn string
	if b, err := dir.Secret(datadir.Founded); err == nil {
		_, _ = fmt.Sscan(string(b), &unix, &recordedOn) // either may stay unknown
	} else if info, err := os.Stat(dir.SecretPath(datadir.JoinedCA)); err == nil && walltime.IsSet(info.ModTime()) {
		unix = info.ModTime().Unix()
	}
	s.lan.founded.Store(unix)
	host, _ := os.Hostname()
	formerAddr, _ := s.Peers.Addr(s.ID)
	switch newAddr := formerAddr != "" && formerAddr != s.cfg.Mesh; {
	case len(s.Peers.Others()) > 0:
	case dir.Moved(), newAddr && recordedOn != "" && recordedOn != host:
		return s.keepFounded(max(time.Now().Unix(), unix+1))
	case newAddr:
		return s.keepFounded(unix + 1)
	}
	return nil
}

// agreeOnFounded takes over the earliest founding time that a member announces, so that all judge alike. A cluster
// that was founded without a set clock counts its age from when it learns the time.
func (s *Self) agreeOnFounded() error {
	members := slices.DeleteFunc(s.lan.agent.Members(), func(m discover.Announcement) bool {
		_, member := s.Peers.Addr(m.Node)
		return !member
	})
	known := s.lan.founded.Load()
	founded := earliest(discover.Summary{Founded: known}, s.Identity().Cluster, members).Founded
	if now := walltime.Read(s.lan.now).Unix(); isSet(now) && !isSet(founded) {
		founded = now
	}
	if founded == known {
		return nil
	}
	return s.keepFounded(founded)
}

func isSet(unix int64) bool { return walltime.IsSet(time.Unix(unix, 0)) }

// Summary describes this node's cluster. Call it only after Announce.
//
// Without a lease the table proves nothing: a node that has started without a majority has not even applied its log.
func (s *Self) Summary() discover.Summary {
	table := s.cfg.Table
	current := s.leased.Load() // first, so that the table is at least as new
	stores, founded, superseded := s.stores(), s.lan.founded.Load(), s.superseded.Load() != nil
	now := walltime.Read(s.lan.now).Unix()
	if isSet(now) != isSet(founded) {
		founded = 0
	}
	return discover.Summary{
		Founded: founded,
		Age:     now - founded,
		Nodes:   max(len(table.Nodes()), len(s.Peers.Others())+1),
		Clients: int(table.Stats().Routes),
		Stores:  stores,
		Empty:   current && !stores,

		Serving:    current && !superseded,
		Superseded: superseded,
	}
}

// stores tells whether this node knows of anything that its cluster has stored.
func (s *Self) stores() bool {
	table := s.cfg.Table
	settings := table.Settings()
	return len(settings.History) > 0 || settings.Database || s.cfg.Dir.HasSecret(datadir.History) ||
		len(table.APIKeys())+len(table.Bans())+table.GroupRules().Len() > 0 || table.HasBlocks()
}

// OtherClusters returns a problem for each other cluster with this one's name and secret. It has
// what an operator needs to choose between them.
func (s *Self) OtherClusters() (problems []string) {
	foreign := s.Foreign()
	reported := map[uint64]bool{}
	for _, p := range foreign {
		if reported[p.Cluster] {
			continue
		}
		reported[p.Cluster] = true
		cluster, now := s.Identity().Cluster, time.Now()
		ours := earliest(s.Summary(), cluster, s.lan.agent.Members())
		theirs := earliest(p.Summary, p.Cluster, foreign)
		remedy := "Give one up, usually the younger: " + giveUp
		if ours.Superseded {
			remedy = "This one has stopped serving"
		} else if p.Summary.Superseded {
			remedy = "The other has stopped serving. Once you have what you need of its data, " + giveUp
		}
		problems = append(problems, fmt.Sprintf("another cluster, %016x (node %s, %s), announces itself under this cluster's name and secret. "+
			"This cluster, %016x, %s. The other %s. %s",
			p.Cluster, p.Name, p.Mesh, cluster, describeCluster(ours, now), describeCluster(theirs, now), remedy))
	}
	return problems
}

const giveUp = "stop its nodes, move their data folders aside and start them again. They then join the cluster that remains"

// earliest gives a summary the earliest founding time that a member of the cluster announces, and the data
// that any of them knows of.
func earliest(sum discover.Summary, cluster uint64, members []discover.Announcement) discover.Summary {
	for _, m := range members {
		switch {
		case m.Cluster != cluster || m.Summary.Founded == 0:
		case sum.Founded == 0:
			sum = m.Summary
		default:
			sum.Founded = min(sum.Founded, m.Summary.Founded)
			sum.Stores, sum.Empty = sum.Stores || m.Summary.Stores, sum.Empty || m.Summary.Empty
		}
	}
	return sum
}

func describeCluster(sum discover.Summary, now time.Time) string {
	if sum.Founded == 0 {
		return "does not report its age and size"
	}
	founded := time.Unix(sum.Founded, 0).UTC()
	minutes := max(int(now.Sub(founded).Minutes()), 0)
	age := fmt.Sprintf("%d min", minutes)
	if hours := minutes / 60; hours >= 48 {
		age = fmt.Sprintf("%d days", hours/24)
	} else if hours >= 2 {
		age = fmt.Sprintf("%d hours", hours)
	}
	stored := "perhaps stored data"
	if sum.Stores {
		stored = "stored data"
	} else if sum.Empty {
		stored = "no stored data"
	}
	return fmt.Sprintf("is %s old (founded %s) and has %d node(s), %d client(s) and %s",
		age, founded.Format(time.RFC3339), sum.Nodes, sum.Clients, stored)
}
