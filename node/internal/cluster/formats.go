package cluster

import (
	"context"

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
		s.cfg.Log.Info("migrated the data folder from format 1", "path", dir.Path())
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
