package faults

import "testing"

func TestCheckClubNotices(t *testing.T) {
	for name, c := range map[string]struct {
		round clubRound
		want  int
	}{
		"all is well":              {clubRound{Acked: []int{0, 1}, Worker: []int{0, 1, 1}, Read: true, Muted: true}, 0},
		"the worker is not done":   {clubRound{Acked: []int{0, 1}, Worker: []int{0}}, 0},
		"a will before the mute":   {clubRound{Worker: []int{ghostWill}, Outsider: []int{ghostWill}}, 0},
		"a will after the mute":    {clubRound{Worker: []int{ghostWill}, Muted: true}, 1},
		"the outsider gets a job":  {clubRound{Outsider: []int{0}}, 1},
		"the outsider drops a job": {clubRound{Acked: []int{0, 1}, Worker: []int{0}, Read: true}, 1},
	} {
		if got := checkClub(map[string]*clubRound{"club/1": &c.round}); len(got) != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}
