package doortest

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/test/kit/livecheck"
	"imroute/testdata/kit/wait"
)

// toReplay makes the secret wait in a replay list, while rita's line is broken. She returns with a new token.
func toReplay(s *scene) func(...string) bool {
	var token atomic.Pointer[string]
	var back atomic.Bool
	var line livecheck.Line
	first, at := s.admit("rita")
	token.Store(&first)
	rita, err := client.Dial(s.ctx(), client.Config{
		Addrs: []string{at.Addrs().ClientTCP}, Tenant: s.tenant, Client: "rita", Groups: []string{lobby, room},
		DialContext: line.DialContext, BackoffMax: 200 * time.Millisecond, OnResume: func(bool) { back.Store(true) },
		TokenSource: func(context.Context) (string, error) {
			if next := token.Load(); next != nil {
				return *next, nil
			}
			return "", errors.New("rita is away")
		},
	})
	if err != nil && wire.ErrorOf(err, wire.None).Code == wire.Kicked {
		return func(...string) bool { return false }
	}
	s.check(err)
	s.t.Cleanup(func() { _ = rita.Close(context.Background()) })
	s.joinBoth(rita) // Dial does not wait for the joins
	_, err = rita.SendTo(s.ctx(), client.ToGroup(lobby), []byte(mark))
	s.check(err)
	s.sdkGets(rita, mark) // it follows her ticket
	token.Store(nil)
	line.Cut()
	return func(until ...string) bool {
		next, _ := s.admit("rita")
		token.Store(&next)
		line.Restore()
		wait.Until(s.t, "rita's return", func() bool { return back.Load() || rita.Err() != nil })
		s.markLobby()
		return s.sdkGets(rita, until...)
	}
}
