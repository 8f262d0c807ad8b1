package auth

import (
	"encoding/json"
	"testing"
	"time"
)

func TestOnlyTheClaimDeclareAllowsKinds(t *testing.T) {
	for claim, want := range map[string]bool{
		`"declare":["kind:room-*"]`:        true,
		`"declare":["kind:a*","kind:r*"]`:  true,
		`"declare":["kind:*"]`:             true,
		`"declare":["kind:room-a*"]`:       false,
		`"declare":["*","room-*","kind:"]`: false,
		`"declare":"anything"`:             false,
		`"declare":null`:                   false,
		`"send":["*"],"join":["*"]`:        false,
	} {
		var c claims
		if err := json.Unmarshal([]byte(`{"sub":"rooms","exp":2000000000,`+claim+`}`), &c); err != nil {
			t.Fatalf("%s: %v", claim, err)
		}
		id, err := new(Verifier).identity(&c, "", time.Unix(1, 0))
		if got := id.Grants.For(id.Client).Declare("room-"); err != nil || got != want {
			t.Errorf("%s: %t, %v", claim, got, err)
		}
	}
}
