package cluster

import (
	"context"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store/coordinator"
	"imroute/raftfsm"
)

func TestNeeded(t *testing.T) {
	type ids = []wire.NodeID
	full := func(count int) func(*Survey) {
		return func(s *Survey) {
			for i := range count {
				s.copies[i].Full = true
			}
		}
	}
	for name, c := range map[string]struct {
		voters wire.NodeID
		change func(*Survey)
		// the nodes that are needed, for each loss
		stop, leave, vote, copy ids
	}{
		"sound":                    {3, func(*Survey) {}, nil, nil, nil, nil},
		"two voters":               {2, func(*Survey) {}, ids{1, 2}, nil, nil, nil},
		"one voter":                {1, func(*Survey) {}, ids{1}, nil, nil, nil},
		"a damaged copy":           {3, func(s *Survey) { s.copies[2].Damaged = true }, ids{1, 2}, ids{1, 2}, nil, ids{1, 2}},
		"two damaged copies":       {3, func(s *Survey) { s.copies[1].Damaged, s.copies[2].Damaged = true, true }, ids{1, 2, 3}, ids{1, 2, 3}, nil, ids{1, 2, 3}},
		"one of five is damaged":   {5, func(s *Survey) { s.copies[2].Damaged = true }, nil, nil, nil, nil},
		"a lagging copy":           {3, func(s *Survey) { s.store[3] = 1 }, ids{1, 2}, ids{1, 2}, nil, ids{1, 2}},
		"a copy is being filled":   {3, func(s *Survey) { delete(s.store, 3) }, ids{1, 2}, nil, nil, ids{1, 2}},
		"a full disk":              {3, func(s *Survey) { s.copies[0].Full, s.copies[0].Problem = true, "no space" }, ids{2, 3}, ids{2, 3}, nil, ids{2, 3}},
		"one copy is at its limit": {3, full(1), nil, nil, nil, nil},
		"all disks are full":       {3, full(3), nil, nil, nil, nil},
		"a hung disk":              {3, func(s *Survey) { s.answers[3] = replication{Disk: "hangs"} }, ids{1, 2, 3}, ids{1, 2}, ids{1, 2}, ids{1, 2}},
		"may not start again":      {3, func(s *Survey) { s.answers[3] = replication{Damage: "a file"} }, ids{1, 2, 3}, ids{1, 2}, nil, nil},
		"a node is down":           {3, func(s *Survey) { s.up = s.up[:2] }, ids{1, 2}, ids{1, 2}, ids{1, 2}, ids{1, 2}},
		"a detour":                 {3, func(s *Survey) { s.answers[2] = replication{Indirect: ids{3}} }, ids{1}, ids{1}, ids{1}, ids{1}},
		"no writer":                {3, func(s *Survey) { s.up, s.copies[0].Writes = s.up[:2], false }, ids{1, 2, 3}, ids{1, 2, 3}, ids{1, 2}, ids{1, 2, 3}},
		"one reaches the database": {3, withDatabase(2, 3), ids{1}, ids{1}, nil, nil},
		"none reaches it":          {3, withDatabase(1, 2, 3), nil, nil, nil, nil},
		"one has the key": {3, func(s *Survey) {
			s.loads[1], s.loads[3] = wire.NodeLoad{Keyless: true}, wire.NodeLoad{Keyless: true}
		}, ids{2}, ids{2}, nil, nil},
		"one is down, and another copy is closed": {3, func(s *Survey) {
			s.up, s.copies[1].Copy = s.up[:2], false
		}, ids{1, 2}, ids{1, 2}, ids{1, 2}, ids{1, 2, 3}},
		"two are down, and their successors are being filled": {7, func(s *Survey) {
			s.up, s.voters, s.able = s.up[:5], s.voters[:5], s.able[:5]
			s.copies[5].Copy, s.copies[6].Copy = false, false
			delete(s.store, 4)
			delete(s.store, 5)
		}, ids{1, 2, 3, 4, 5}, nil, nil, ids{1, 2, 3, 4, 5}},
		"two are down, and a damaged copy is open": {5, func(s *Survey) {
			s.up, s.voters, s.able = s.up[:3], s.voters[:3], s.able[:3]
			s.copies[2].Damaged, s.copies[3].Copy, s.copies[4].Copy = true, false, false
		}, ids{1, 2, 3}, ids{1, 2, 3}, nil, ids{1, 2, 3}},
		"a former voter has a needed copy": {3, func(s *Survey) {
			s.voters, s.able, s.copies[2].Damaged = s.voters[1:], s.able[1:], true
		}, ids{1, 2, 3}, ids{1, 2}, nil, ids{1, 2}},
	} {
		s := soundSurvey(c.voters)
		c.change(s)
		for l, want := range map[loss]ids{stops: c.stop, leaves: c.leave, losesVote: c.vote, losesCopy: c.copy} {
			var got ids
			for id := wire.NodeID(1); id <= c.voters; id++ {
				if why, _ := s.needed(id, l); why != "" {
					got = append(got, id)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s: loss %d is refused for %v, want %v", name, l, got, want)
			}
		}
		if len(c.stop) > 0 && s.mayFail() > 0 {
			t.Errorf("%s: a node may fail, although %v are needed", name, c.stop)
		}
	}
}

// withSpare adds node 4 to three sound voters.
func withSpare(change func(*Survey, *coordinator.Copy)) *Survey {
	s, spare := soundSurvey(3), raftfsm.Node{ID: 4, Spare: true}
	s.up, s.answers[4], s.spares = append(s.up, spare), replication{}, backlog{4: 0}
	s.copies = append(s.copies, coordinator.Copy{Node: spare, Copy: true})
	change(s, &s.copies[3])
	return s
}

func TestSpareCopies(t *testing.T) {
	for name, c := range map[string]struct {
		change          func(*Survey, *coordinator.Copy)
		problems, hints int
	}{
		"complete":      {func(*Survey, *coordinator.Copy) {}, 0, 0},
		"not opened":    {func(_ *Survey, c *coordinator.Copy) { c.Copy = false }, 0, 1},
		"not added":     {func(s *Survey, _ *coordinator.Copy) { s.spares = nil }, 0, 1},
		"lagging":       {func(s *Survey, _ *coordinator.Copy) { s.spares[4] = 9 }, 0, 1},
		"on its way":    {func(_ *Survey, c *coordinator.Copy) { c.Transfer.Size, c.Behind = 9, time.Hour }, 0, 1},
		"without space": {func(_ *Survey, c *coordinator.Copy) { c.Transfer.ShortBy = 1 }, 1, 0},
		"damaged":       {func(_ *Survey, c *coordinator.Copy) { c.Damaged, c.Problem = true, "damaged" }, 1, 0},
	} {
		s, f, st := withSpare(c.change), new(problems), &admin.ClusterStatus{}
		checkStore(f, s)
		if checkSpares(f, st, s); len(*f) != c.problems || len(st.Hints) != c.hints || s.mayFail() != 1 {
			t.Errorf("%s: problems %q, hints %q, and %d may fail", name, *f, st.Hints, s.mayFail())
		}
		complete := c.problems+c.hints == 0
		if (s.unprepared(4, false) == "") != complete || (s.unprepared(1, true) == "") != complete || s.unprepared(1, false) != "" {
			t.Errorf("%s: the spare and a new node must wait for the copy, and a restarted voter must not", name)
		}
		if risk := s.atRisk(4); risk != "" {
			t.Errorf("%s: a spare that stops says %q", name, risk)
		}
	}
}

func TestNewNodeWaitsForADeadVoter(t *testing.T) {
	s := withSpare(func(s *Survey, _ *coordinator.Copy) { s.up = s.up[1:] })
	if s.unprepared(4, true) == "" {
		t.Error("the next machine may go, although the spare has no vote yet")
	}
}

func TestCopiesSuffice(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*coordinator.Copy) // the second of three copies; the third is closed
		want   bool
	}{
		"sound":         {func(*coordinator.Copy) {}, true},
		"lagging":       {func(c *coordinator.Copy) { c.Behind = time.Minute }, true},
		"damaged":       {func(c *coordinator.Copy) { c.Damaged = true }, false},
		"being filled":  {func(c *coordinator.Copy) { c.Votes = false }, false},
		"without space": {func(c *coordinator.Copy) { c.Transfer.ShortBy = 1 }, false},
		"silent":        {func(c *coordinator.Copy) { c.Err = context.DeadlineExceeded }, false},
	} {
		s := soundSurvey(3)
		s.store, s.copies[2].Status = nil, coordinator.Status{Damaged: true}
		if c.change(&s.copies[1]); s.suffice(s.copies) != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}

func TestWriterSaysWhoVotesInTheStore(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Survey)
		want   bool
	}{
		"listed":          {func(*Survey) {}, true},
		"demoted":         {func(s *Survey) { delete(s.store, 3) }, false},
		"not committed":   {func(s *Survey) { delete(s.store, 3); s.changing = true }, true},
		"no writer":       {func(s *Survey) { s.store = nil }, true},
		"nor a copy here": {func(s *Survey) { s.store, s.copies[2].Status = nil, coordinator.Status{} }, false},
	} {
		s := soundSurvey(3)
		s.copies[2].Status = coordinator.Status{Opening: true, Damaged: true}
		if c.change(s); s.votesInStore(3) != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}
