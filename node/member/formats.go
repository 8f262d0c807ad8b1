package member

import (
	"context"
	"fmt"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/datadir"
	"imroute/raftfsm"
)

// migrateFolder adds the two files that a member's folder of format 1 (release ba99026) lacks. It
// changes no other file, so that release can still open the folder.
func (s *Self) migrateFolder(caCert []byte) error {
	dir := s.cfg.Dir
	if dir.HasSecret(datadir.JoinedCA) { // every later format has it, and it is written last here
		return nil
	}
	if !dir.HasSecret(datadir.Timings) {
		// In format 1 the timings were flags of each start.
		shared := &Shared{Dev: dir.HasSecret(datadir.DevMode), Timings: s.cfg.Timings.OrDefaults()}
		if err := shared.Timings.Validate(); err != nil {
			return err
		}
		if err := shared.store(dir); err != nil {
			return err
		}
		s.cfg.Log.Info("migrated the data folder from format 1; run `imctl cluster upgrade` once all nodes run this version",
			"path", dir.Path())
	}
	return dir.SetSecret(datadir.JoinedCA, caCert)
}

// commitFormat closes the data folder to earlier releases once the cluster has agreed on entries
// that they cannot read. They would take those entries for damage.
func (m *Member) commitFormat(context.Context) error {
	if m.Table.FeatureLevel() < raftfsm.RevisionFeatureLevel {
		return nil
	}
	return m.self.cfg.Dir.CommitFormat()
}

// Inherited returns the public sides of the secrets that all nodes share below
// raftfsm.TrustFeatureLevel. From that level on it returns those that were not rotated since.
func (m *Member) Inherited() raftfsm.Inherited {
	if m.Table.FeatureLevel() >= raftfsm.TrustFeatureLevel {
		return m.Table.Settings().Inherited
	}
	in, _ := m.self.Secrets().inherited() // Enter has checked the key file
	return in
}

func (s *Secrets) inherited() (raftfsm.Inherited, error) {
	public, err := s.public()
	in := raftfsm.Inherited{Admin: public.Admin, Login: public.Login}
	if login, err := auth.ParseKeys([]byte(s.ClientKeys)); err == nil {
		in.LoginID = login[0].ID
	}
	return in, err
}

// checkJoinerFormat refuses a joiner of format 1, which could not connect to any member afterwards.
// Only such a joiner sends no flags.
func (m *Member) checkJoinerFormat(q *mesh.JoinRequest) error {
	if len(q.Flags) > 0 || q.Features >= raftfsm.TrustFeatureLevel {
		return nil
	}
	return wire.Errorf(wire.Refused, "this program (version %s) is imroute 0.1.0 with mesh protocol 1, and the cluster runs version %s "+
		"with mesh protocol 2: install that version, then join again", q.Version, m.self.cfg.Version)
}

// checkClusterFormat refuses the answer of a cluster of format 1, to whose members this node could
// not connect. Only such a cluster sends no timings.
func (s *Self) checkClusterFormat() error {
	if s.Shared.Timings != (Timings{}) {
		return nil
	}
	return fmt.Errorf("join: %w", wire.Errorf(wire.Refused, "the cluster runs imroute 0.1.0 with mesh protocol 1, and this node runs version %s "+
		"with mesh protocol 2: stop all its nodes and start them with this version, then start this node again. "+
		"Until then the cluster lists this node as down", s.cfg.Version))
}
