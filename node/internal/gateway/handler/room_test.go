package handler

import "testing"

func TestLargeSessionsStopFirst(t *testing.T) {
	for _, c := range []struct {
		has, used int
		refused   bool
	}{
		{0, 2 * mostTopics, false},
		{manyTopics - countEvery, 2 * mostTopics, false},
		{manyTopics, mostTopics - 1, false},
		{manyTopics, mostTopics, true},
		{90 * manyTopics, mostTopics, true},
	} {
		if why := roomForTopic(c.has, func() int { return c.used }); (why != nil) != c.refused {
			t.Errorf("%+v: %v", c, why)
		}
	}
}
