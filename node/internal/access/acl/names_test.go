package acl

import "testing"

func TestNames(t *testing.T) {
	l := parsed(t, `pattern write $u/%u-twin
pattern write $u/%c
user all
topic $u/#
topic $u/+
topic #
user switch
topic write $u/pump
topic write $u/lock/#
topic read $u/valve
`)
	for _, tc := range []struct {
		user, name string
		want       bool
	}{
		{"all", "pump", false},
		{"all", "all-twin", true},
		{"switch", "pump", true},
		{"switch", "pump-2", false},
		{"switch", "lock/front", true},
		{"switch", "valve", false},
		{"switch", "all-twin", false},
		{"", "-twin", false},
	} {
		if got := l.Names(tc.user, "$u/", tc.name); got != tc.want {
			t.Errorf("the rules of %q name %q: %t", tc.user, tc.name, got)
		}
	}
}
