package postgres

import (
	"reflect"
	"testing"

	"imroute/node/internal/store"
)

func TestAuthorColumn(t *testing.T) {
	for column, op := range map[string]store.Op{
		"bob/props":                             {From: "bob/props"},
		"bob//withheld":                         {From: "bob", Withheld: true},
		"bob/phone//streamed":                   {From: "bob/phone", Streamed: true},
		"bob///props":                           {From: "bob", HasProps: true},
		"bob/phone//props":                      {From: "bob/phone", HasProps: true},
		"bob/phone/withheld/props":              {From: "bob/phone", Withheld: true, HasProps: true},
		"bob///imported":                        {From: "bob", Imported: true},
		"bob////uninvited/ff":                   {From: "bob", Uninvited: true, Relay: 255},
		"bob//////01-a/b/":                      {From: "bob", Trace: "01-a/b/"},
		"bob////uninvited":                      {From: "bob", Uninvited: true},
		"bob/phone/withheld/streamed/uninvited": {From: "bob/phone", Withheld: true, Streamed: true, Uninvited: true},
	} {
		got := authorOf(&store.Change{Op: op})
		var read store.Op
		parseAuthor(column, &read)
		if got != column || !reflect.DeepEqual(read, op) {
			t.Errorf("%q is written as %q, and read as %+v", column, got, read)
		}
	}
}
