package sender

import (
	"log/slog"
	"strings"
	"testing"
)

// Nothing is sent: the constructors only check their arguments.
func TestPlainHTTPNeedsItsOption(t *testing.T) {
	const url, secret = "http://backend.invalid:8090/hook", "sixteen characters"
	for _, o := range []Options{{}, {PlainHTTP: true}} {
		_, asker := o.NewAsker(url, secret)
		_, friends := o.NewFriends(url, secret, 0)
		s, sender := o.New(url, secret, nil, slog.New(slog.DiscardHandler))
		if err := s.Close(t.Context()); err != nil {
			t.Error(err)
		}
		for _, err := range []error{asker, friends, sender} {
			if (err == nil) != o.PlainHTTP || err != nil && !strings.Contains(err.Error(), "--webhook-plain-http") {
				t.Errorf("%+v: %v", o, err)
			}
		}
	}
}
