package postgres

import (
	"testing"

	"imroute/node/internal/store"
)

func TestAuthorColumn(t *testing.T) {
	for column, op := range map[string]store.Op{
		"bob/props":                {From: "bob/props"},
		"bob//withheld":            {From: "bob", Withheld: true},
		"bob/phone//streamed":      {From: "bob/phone", Streamed: true},
		"bob///props":              {From: "bob", HasProps: true},
		"bob/phone//props":         {From: "bob/phone", HasProps: true},
		"bob/phone/withheld/props": {From: "bob/phone", Withheld: true, HasProps: true},
	} {
		got := authorOf(&store.Change{Op: op})
		from, withheld, hasProps, streamed := parseAuthor(column)
		if got != column || from != op.From || withheld != op.Withheld || hasProps != op.HasProps || streamed != op.Streamed {
			t.Errorf("%q is written as %q, and read as %q, %t, %t, %t", column, got, from, withheld, hasProps, streamed)
		}
	}
}
