package doortest

import (
	"io"

	"imroute/node/admin"
	"imroute/node/client"
)

// These entrances put the secret into a stored message that exists. No MQTT client hears of that, so the
// feed tells whether it has passed.

func (s *scene) inFeed() bool {
	for page := (admin.ChangePage{Next: s.began, More: true}); page.More; {
		var err error
		page, err = s.Admin.Changes(s.ctx(), admin.ChangeQuery{Tenant: &s.tenant, Since: page.Next})
		s.check(err)
		for _, c := range page.Changes {
			if c.Key == secret || c.Data == `"`+secret+`"` || c.Payload != nil && *c.Payload == secret {
				return true
			}
		}
	}
	return false
}

// samHasSaid stores a message of sam's, and notes where the feed is.
func samHasSaid(s *scene) {
	r, err := s.Admin.Send(s.ctx(), admin.SendRequest{
		Tenant: s.tenant, From: "sam", Kind: "group", To: room, Payload: new("hello"), Keep: true, TimeoutMS: 30_000,
	})
	s.check(err)
	s.began, s.said = r.At, r.Seq
}

// samCanRead makes him a member, so that making the room private does not exclude him.
func samCanRead(s *scene) {
	s.addMembers("sam")
	samHasSaid(s)
}

func byEdit(s *scene) func() {
	sam := s.sdk("sam", nil)
	return func() {
		if sam != nil {
			_ = sam.Edit(s.ctx(), client.ToGroup(room), s.said, []byte(secret)) // the feed tells what became of it
		}
	}
}

func byData(s *scene) func() {
	sam := s.sdk("sam", nil)
	return func() {
		if sam != nil {
			_ = sam.SetData(s.ctx(), client.ToGroup(room), s.said, `"`+secret+`"`) // likewise
		}
	}
}

func byReaction(s *scene) func() {
	sam := s.sdk("sam", nil)
	return func() {
		if sam != nil {
			_ = sam.React(s.ctx(), client.ToGroup(room), s.said, secret) // likewise
		}
	}
}

func byPiece(s *scene) func() {
	sam := s.sdk("sam", nil)
	if sam == nil {
		return func() {}
	}
	stream, err := sam.Stream(s.ctx(), client.ToGroup(room))
	return func() {
		if err == nil {
			_, _ = io.WriteString(stream, secret) // likewise
			_ = stream.Close()
		}
	}
}
