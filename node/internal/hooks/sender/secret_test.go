package sender

import (
	"imroute/node/webhook"
)

import (
	"strings"
	"testing"
	"time"
)

func TestVerifyTakesTheContentOfASecretFile(t *testing.T) {
	const secret = "sixteen characters"
	now := time.Unix(5, 0)
	wide := strings.Join(strings.Split(secret+"\r\n", ""), "\x00")
	for _, c := range []struct {
		signed, given string
		valid         bool
	}{
		{secret, secret + "\n", true},
		{secret, "\uFEFF" + secret, true},
		{secret, "\xff\xfe" + wide + "\x00", true},
		{secret + " ", secret + " ", true},
		{secret, secret + "x\n", false},
		{"", "\n", false},
		{"", "", false},
		{"\n", "\n", false},
	} {
		if err := webhook.Verify(c.given, webhook.Sign(c.signed, now, nil), nil, now, 0); (err == nil) != c.valid {
			t.Errorf("signed with %q, verified with %q: %v", c.signed, c.given, err)
		}
	}
}
