package store

import "slices"

// headAttributes has a function for each thing that attributes add to the rows of a user's list. in is the
// conversation of h as that user sees it.
var headAttributes = []func(l *lookups, in Namespace, h *Head){
	(*lookups).addRoom,
	(*lookups).addPreferences,
}

// headsAtOnce keeps the attributes of one reply below MaxReply.
const headsAtOnce = 128

// DescribeHeads adds to a user's heads what attributes say about their conversations. The reply to a
// ListQuery has that already.
func DescribeHeads(ask Asking, tenant, user string, heads []Head) error {
	for some := range slices.Chunk(heads, headsAtOnce) {
		var l lookups
		for i := range some {
			if some[i].Left {
				continue
			}
			for _, add := range headAttributes {
				add(&l, Namespace{tenant, user, some[i].To}, &some[i])
			}
		}
		if err := l.ask(ask); err != nil {
			return err
		}
	}
	return nil
}
