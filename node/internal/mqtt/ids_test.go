package mqtt

import (
	"strings"
	"testing"

	"imroute/mesh/wire"
)

func TestDifferentIDsStayDifferent(t *testing.T) {
	long := strings.Repeat("世", 100)
	asked := []string{
		"a", "A", "a/b", "a%2Fb", "a/b/c", "a%2Fb%2Fc", "a%252Fb%252Fc", "/", "%2F", "*", "%2A", "50%", "%~",
		long + "1", long + "2", "x" + long, fitID(long + "1"), strings.Repeat("/", 100), strings.Repeat("x", wire.MaxClientID+1),
	}
	ofBob := func(id string) string { return deviceOf(wire.ClientID{ID: "bob"}, id) }
	for _, idOf := range []func(string) string{fitID, ofBob} {
		owners := map[string]string{}
		for _, id := range asked {
			got := idOf(id)
			if err := (wire.ClientID{ID: got}).Validate(); err != nil {
				t.Errorf("%q: %v", id, err)
			}
			if other, taken := owners[got]; taken {
				t.Errorf("both %q and %q become %q", other, id, got)
			}
			owners[got] = id
		}
	}
	for _, id := range []string{"a/b", "50%", "a b", strings.Repeat("x", wire.MaxClientID)} {
		if got := fitID(id); got != id {
			t.Errorf("%q becomes %q", id, got)
		}
	}
}
