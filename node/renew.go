package node

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/gateway"
)

// permitted is the attachment of a session until its login, if the login webhook has said who the
// client is. That answer had the permissions too.
type permitted struct{}

// Permit asks the login webhook at a login, and again when a session renews its token. Otherwise a
// client that the back end no longer wants could stay for as long as it gets tokens.
func (c clients) Permit(ctx context.Context, s *gateway.Session) (*auth.Grants, error) {
	if _, asked := s.Attachment.(permitted); asked {
		return nil, nil //nolint:nilnil // no further grants
	}
	return c.n.backends.Permit(ctx, s.Client())
}

// Regranted applies a session's new permissions to its groups, services and watches.
func (c clients) Regranted(s *gateway.Session) {
	a := s.Attachment.(*attached)
	a.member.Recheck(func(t wire.Topic) *wire.Error {
		if t.Kind == wire.TopicService {
			return c.n.rules().Serve(s.Grants(), s.Client(), t.Name)
		}
		if may, decided, by := s.Grants().Join(wire.TopicGroup, t.Name); decided && !may {
			return wire.Errorf(wire.Forbidden, "%s no longer lets this client join group %q", by, t.Name)
		}
		return nil
	})
	c.n.keep.Regranted(s)
	if a.watcher != nil && !a.watcher.Recheck() {
		s.Close(wire.Overloaded, "too many watches wait to apply the new token")
	}
}
