package gatewaytest

import (
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// A field that cannot have its effect beside the others is refused. Only ack on a stored message gets a warning instead.
func TestHTTPIgnoresNoFieldSilently(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		api, due := s.API(s.nodes[0]), time.Now().Add(time.Hour)
		for name, q := range map[string]admin.SendRequest{
			"keep": {Keep: true}, "key": {Key: "k"}, "open": {Open: true}, "data": {Data: "1"}, "schedule": {Schedule: "s", Due: due},
		} {
			for ack, warns := range map[string]bool{"": false, admin.AckOwner: false, admin.AckNone: true, admin.AckClient: true} {
				q.To, q.Payload, q.Ack = "bob", new("hi"), ack
				got, err := api.Send(s.Ctx, q)
				if err != nil || got.Code != wire.Stored || strings.Contains(got.Warning, `"ack"`) != warns {
					t.Errorf("%s with ack %q: %+v, %v", name, ack, got, err)
				}
			}
		}
		refs := []admin.MessageRef{{Kind: wire.ToUser, With: "bob", Seq: 1}}
		for name, q := range map[string]admin.SendRequest{
			"to with all":            {Kind: "all", To: "bob"},
			"keep with all":          {Kind: "all", Keep: true},
			"keep with others":       {Kind: "others", Keep: true},
			"key with a prefix":      {Kind: "prefix", To: "b", Key: "k"},
			"data with a service":    {Kind: "service", To: "prices", Data: "1"},
			"schedule with a prefix": {Kind: "prefix", To: "b", Schedule: "s", Due: due},
			"id with key":            {To: "bob", Key: "k", ID: "00000000000000a7.1"},
			"author without open":    {To: "bob", Keep: true, Author: "a"},
			"stoppable_by alone":     {To: "bob", StoppableBy: "bob"},
			"refs without keep":      {To: "bob", Refs: refs},
			"refs with data":         {To: "bob", Refs: refs, Data: "1"},
			"due alone":              {To: "bob", Due: due},
			"schedule with open":     {To: "bob", Schedule: "s", Due: due, Open: true},
			"unschedule with text":   {To: "bob", Unschedule: "s"},
		} {
			q.Payload = new("hi")
			if got, err := api.Send(s.Ctx, q); err == nil {
				t.Errorf("%s is not refused: %+v", name, got)
			}
		}
	})
}
