package api

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

func TestListingCountsItsMembersOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c memberCounts
		room := wire.Topic{Kind: wire.TopicGroup, Name: "room"}
		list := func(pages int, pause time.Duration) (counts int) {
			cursor := ""
			for page := range pages {
				count, known := c.take(room, cursor)
				if !known {
					count.members = 7
					counts++
				}
				if count.members != 7 {
					t.Fatalf("page %d has %d members", page, count.members)
				}
				cursor = strconv.Itoa(page)
				c.keep(room, cursor, count)
				time.Sleep(pause)
			}
			return counts
		}
		if quick, again, slow := list(1000, 0), list(2, 0), list(4, memberCountLasts/2); quick != 1 || again != 1 || slow != 2 {
			t.Errorf("the listings have counted %d, %d and %d times", quick, again, slow)
		}
	})
}
