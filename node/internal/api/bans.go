package api

import (
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/idempotency"
	"imroute/raftfsm"
)

// Ban returns once every login of the client is refused, and waits a moment for the end of its sessions. ttl 0
// means until Unban.
func (s *Service) Ban(ctx context.Context, client wire.ClientID, ttl time.Duration, reason string) (admin.Ban, error) {
	b := raftfsm.Ban{Client: client, Reason: reason}
	if ttl > 0 {
		now := s.now()
		b.EndsUnix = now.Add(ttl + time.Second - 1).Unix() // in whole seconds, and not too early
		b.BeganUnix = now.Unix()
	}
	before := s.sessionsOf(client)
	r, err := s.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindBan, Ban: b, Stamp: idempotency.Of(ctx).Stamp()})
	if err != nil {
		return admin.Ban{}, err
	}
	before = append(before, s.sessionsOf(client)...) // this node may have learned of a login only now
	slices.Sort(before)
	deadline := clock.Now() + answerWait
	// The node that sends kept events must know. One that does not answer delays the call no
	// longer than its sessions do.
	wait, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	_ = s.Everywhere(wait, r.Index)
	out := BanOf(b)
	for {
		out.Connected = nil
		for _, d := range s.Table.Devices(client, nil) {
			if _, banned := s.Table.Ban(d.Client); banned {
				out.Connected = append(out.Connected, d.Client.ID)
			}
		}
		if out.Connected == nil || clock.Now() > deadline || !clock.Sleep(ctx, 10*time.Millisecond) {
			left := s.sessionsOf(client)
			out.Ended = slices.DeleteFunc(slices.Compact(before), func(id string) bool { return slices.Contains(left, id) })
			return out, nil
		}
	}
}

// sessionsOf returns the connected ids that a ban of a user or a device covers.
func (s *Service) sessionsOf(client wire.ClientID) (ids []string) {
	for _, d := range s.Table.Devices(client, nil) {
		if client.ID == client.User() || d.Client == client {
			ids = append(ids, d.Client.ID)
		}
	}
	return ids
}

func (s *Service) Unban(ctx context.Context, client wire.ClientID) error {
	if err := s.Quorum.Refresh(ctx); err != nil {
		return err
	}
	cmd := &raftfsm.Command{Kind: raftfsm.KindUnban, Ban: raftfsm.Ban{Client: client}, Stamp: idempotency.Of(ctx).Stamp()}
	switch b, ok := s.Table.Ban(client); {
	case !ok:
		if cmd.Stamp.Number != 0 { // the caller may have given up on a ban that is still on its way
			if r, err := s.propose(ctx, cmd); err != nil || r.Superseded != 0 {
				return err
			}
		}
		return admin.Errorf(admin.StatusNotFound, "%s is not banned", client).WithHint("`imctl route bans` shows who is")
	case b.Client != client:
		return admin.Errorf(admin.StatusConflict, "%s is banned as a device of %s", client, b.Client).
			WithHint("lift the ban of the user: `imctl route unban %s`", admin.ShellWord(b.Client.ID))
	}
	_, err := s.propose(ctx, cmd)
	return err
}

// Bans lists the bans of one tenant, or of all if tenant is nil.
func (s *Service) Bans(ctx context.Context, tenant *string) ([]admin.Ban, error) {
	if err := s.fresh(ctx, "who is banned"); err != nil {
		return nil, err
	}
	var out []admin.Ban
	for _, b := range s.Table.Bans() {
		if tenant == nil || b.Client.Tenant == *tenant {
			out = append(out, BanOf(b))
		}
	}
	return out, nil
}
