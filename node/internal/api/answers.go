package api

import (
	"encoding/base64"
	"time"
	"unicode/utf8"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// KindOf is the kind of a conversation as the API names it.
func KindOf(k wire.Kind) wire.Kind {
	if k == wire.ToClient {
		return wire.ToUser
	}
	return k
}

// ConversationOf returns a head as the API shows it.
func ConversationOf(h store.Head) admin.Conversation {
	return admin.Conversation{
		Kind: KindOf(h.To.Kind), With: h.To.Name, Last: uint64(h.Seq), Read: uint64(h.Read), Seen: uint64(h.Seen), Unread: uint32(h.Unread),
		Left: h.Left, Data: admin.JSON(h.Room.Data), Muted: h.Muted, OwnData: h.OwnData,
	}
}

// MessageOf returns a message as the API shows it.
func MessageOf(c *store.Change) admin.StoredMessage {
	m := admin.StoredMessage{Seq: uint64(c.Seq), At: uint64(c.At), Time: store.SentAt(c).UTC(), From: c.From, Recalled: c.Gone, Imported: c.Imported}
	m.Version = uint64(store.VersionOf(c))
	addState(&m, c.State)
	m.Data = admin.JSON(c.Data)
	if _, payload := c.Content(); !c.Gone {
		m.Payload, m.PayloadB64 = textOrBase64(payload)
	}
	for _, r := range c.Refs {
		m.Refs = append(m.Refs, admin.MessageRef{Kind: KindOf(r.Kind), With: r.To, Seq: r.Seq})
	}
	return m
}

func textOrBase64(b []byte) (text, encoded *string) {
	if utf8.Valid(b) {
		return new(string(b)), nil
	}
	return nil, new(base64.StdEncoding.EncodeToString(b))
}

// addState adds what revisions have made of a message. s may be nil.
func addState(m *admin.StoredMessage, s *store.State) {
	if s == nil {
		return
	}
	m.Open, m.Incomplete, m.Stopped = s.Open, s.Incomplete, s.Stopped
	if s.Edited != 0 {
		m.Edited = time.UnixMilli(s.Edited).UTC()
	}
	for _, r := range s.Reactions {
		m.Reactions = append(m.Reactions, admin.Reaction(r))
	}
}

// BanOf returns a ban as the API shows it.
func BanOf(b raftfsm.Ban) admin.Ban {
	out := admin.Ban{Client: b.Client.ID, Tenant: b.Client.Tenant, Reason: b.Reason}
	if b.EndsUnix != 0 {
		ends := time.Unix(b.EndsUnix, 0).UTC()
		out.Ends = &ends
	}
	return out
}
