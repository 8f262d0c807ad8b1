package identity

import (
	"crypto/x509"
	"errors"
	"testing"
	"time"

	"imroute/mesh/wire"
)

// TestDatesOfMembers uses a CA as earlier releases made it in 1970.
func TestDatesOfMembers(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ca, err := NewCA(7)
	check(err)
	der, err := ca.At(time.Unix(60, 0)).sign(new(*ca.cert), ca.key.Public(), 20*365*24*time.Hour)
	check(err)
	key := NewKey()
	agreed, err := KeyHash(key.Public())
	check(err)
	for _, signed := range []time.Time{time.Unix(60, 0), time.Now().AddDate(0, -4, 0), time.Now().AddDate(30, 0, 0)} {
		cert, err := ca.At(signed).IssueNode(1, key.Public(), 90*24*time.Hour)
		check(err)
		for known, want := range map[wire.Key]error{agreed: nil, {}: ErrRefused, {1}: ErrRefused} {
			id, err := Load(cert, KeyPEM(key), certPEM(der), func(wire.NodeID) wire.Key { return known })
			check(err)
			if _, err := id.VerifyPeer([]*x509.Certificate{id.Cert.Leaf}); !errors.Is(err, want) {
				t.Errorf("signed at %v, with the known key %x: %v, want %v", signed, known, err, want)
			}
			if !id.NeedsRenewal(time.Now()) {
				t.Errorf("signed at %v, and needs no renewal", signed)
			}
		}
	}
}
