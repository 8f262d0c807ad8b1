package ops

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/admin/server"
	"imroute/node/auth"
	"imroute/node/internal/api/apiid"
	"imroute/node/internal/seam/adminseam"
	"imroute/raftfsm"
)

// kicksAtOnce bounds the sessions of one user that are closed at the same time.
const kicksAtOnce = 32

// Kick closes the session of a device, or those of all devices of a user.
func (o *Ops) Kick(ctx context.Context, client wire.ClientID, reason string) (admin.KickResult, error) {
	if err := o.Quorum.Refresh(ctx); err != nil {
		return admin.KickResult{}, err
	}
	var routes []raftfsm.Route
	for _, d := range o.Table.Devices(wire.ClientID{Tenant: client.Tenant, ID: client.User()}, nil) {
		if client.ID == client.User() || d.Client == client {
			routes = append(routes, d.Route)
		}
	}
	if len(routes) == 0 {
		return admin.KickResult{}, admin.Errorf(admin.StatusNotFound, "%s is not connected anywhere", client)
	}
	var all errgroup.Group
	all.SetLimit(kicksAtOnce)
	named := routes[0]
	for _, r := range routes {
		if r.Client == client || named.Client != client && r.Epoch > named.Epoch {
			named = r
		}
		all.Go(func() error { return o.Owner.Kick(ctx, r, reason) })
	}
	if err := all.Wait(); err != nil {
		return admin.KickResult{}, err
	}
	return admin.KickResult{
		Client: client.ID, Tenant: client.Tenant, Node: o.Table.NameOf(named.Node), Epoch: named.Epoch, Count: uint32(len(routes)),
	}, nil
}

func (o *Ops) Send(ctx context.Context, m server.Message) (admin.SendResult, error) {
	started := time.Now()
	o.recent.sent.Add(1)
	f := wire.Forward{
		Tenant: m.To.Tenant, To: m.To.ID, From: m.From, Kind: m.Kind,
		Counter: m.ID.Counter, Ack: m.Ack, Payload: m.Payload, Trace: m.Trace, Open: adminseam.IsOpen(ctx),
		Terms: adminseam.TermsOf(ctx),
	}
	if m.From == "" {
		f.From = apiid.DefaultFrom
	} else if m.Kind == wire.ToOthers {
		f.Epoch = wire.WholeSender
	}
	envelope := apiid.Envelope{Tenant: f.Tenant, From: f.From, Kind: f.Kind, To: f.To, Keep: m.Keep}
	if f.Terms != nil && f.Terms.Exclusive { // the devices of a user compete for it
		envelope.From = wire.ClientID{ID: f.From}.User()
	}
	f.Instance = envelope.Sender(m.ID.Instance)
	id := envelope.Seen(m.ID)
	end := make(outcome, 1)
	if m.Keep {
		o.Keeper.Send(o.Router.Follow(end, &f, true), &f, id, m.Refs, m.Timeout)
	} else {
		o.Router.Send(end, nil, &f, m.Timeout)
	}
	out := wire.Outcome{Code: wire.Accepted}
	if m.Ack == wire.AckNone && !m.Keep {
		select {
		case out = <-end: // refused at once
		default:
		}
	} else {
		select {
		case out = <-end:
		case <-ctx.Done():
			out.Code = wire.Unknown
		}
	}
	o.noteRefused(&f, &out)
	if m.Keep && (out.Code == wire.BadRequest || out.Code == wire.Refused) {
		return admin.SendResult{}, wire.Errorf(out.Code, "%s", out.Text)
	}
	return admin.SendResult{
		Result: out.Code.String(), Code: out.Code, Owner: out.Node, ID: m.ID.String(), SeenID: id.String(),
		Count: out.Count, Missed: out.Missed.Count, MissedIDs: out.Missed.IDs, Text: out.Text, Seq: out.Seq, At: out.At,
		RTTUS: uint32(time.Since(started).Microseconds()), Stream: out.Claim,
	}, nil
}

// outcome takes the outcome of one message. Its capacity is 1.
type outcome chan wire.Outcome

func (c outcome) Ended(_ uint64, out wire.Outcome) {
	select {
	case c <- out:
	default:
	}
}

func (o *Ops) ClientToken(_ context.Context, client wire.ClientID, ttl time.Duration, g auth.Lists) (admin.ClientToken, error) {
	t := &o.LoginTokens
	switch {
	case t.Off:
		return admin.ClientToken{}, admin.Errorf(admin.StatusConflict, "this cluster signs no login tokens").
			WithHint("leave the token out")
	case t.Own:
		return admin.ClientToken{}, admin.Errorf(admin.StatusConflict, "this cluster checks login tokens with its operator's own keys").
			WithHint("get the token from your own issuer, whose keys --client-keys or --client-jwks names")
	}
	keys, err := auth.ParseKeys([]byte(o.Secrets.Secrets().ClientKeys))
	if err != nil {
		return admin.ClientToken{}, err
	}
	token, err := auth.Sign(keys[0], auth.Token{
		Client: client, Issued: t.Issued, Lists: g, Begins: o.now(), TTL: ttl,
	})
	if err != nil {
		return admin.ClientToken{}, admin.Errorf(admin.StatusBadRequest, "%v", err)
	}
	expires := o.now().Add(ttl).UTC().Truncate(time.Second)
	return admin.ClientToken{Client: client.ID, Tenant: client.Tenant, Token: token, Expires: expires}, nil
}
