package store

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"imroute/mesh/wire"
)

// askTxn answers queries for attributes from what a Txn holds.
func askTxn(d *Txn[string]) Asking {
	return func(q Query) (r Reply, _ error) {
		for _, in := range q.(AttributesQuery).Ranges {
			r.Attributes = append(r.Attributes, d.attributes(KeyOfNamespace(in.Namespace, d.conversation, d.user), in.Keys))
		}
		return r, nil
	}
}

func TestIndexFollowsIDRows(t *testing.T) {
	d := NewTxn(nil, func(_, _ string, with Address) string { return with.Name }, func(tenant, user string) string { return tenant + "/" + user })
	d.tenant = "acme"
	ask := askTxn(d)
	wantIndex := func(want ...string) {
		t.Helper()
		entries, err := ReadIndex(ask, Under([]byte("T")), 0)
		var got []string
		for _, e := range entries {
			got = append(got, fmt.Sprintf("%s %s %s %q", e.Index, e.ID.Tenant, e.ID.ID, e.Key))
		}
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("the index has %q, %v; want %q", got, err, want)
		}
	}
	d.putIDRow("ann/phone", []byte("z\x00a"), IDRow{Value: []byte("one"), Index: []byte("T2"), Party: "bob"})
	d.putIDRow("ann", []byte("zb"), IDRow{Value: []byte("two"), Index: []byte("T3")})
	wantIndex(`T2 acme ann/phone "z\x00a"`, `T3 acme ann "zb"`)
	d.putIDRow("ann", []byte("zb"), IDRow{Value: []byte("three"), Index: []byte("T1")})
	wantIndex(`T1 acme ann "zb"`, `T2 acme ann/phone "z\x00a"`)

	ann := wire.ClientID{Tenant: "acme", ID: "ann"}
	rows, err := ReadIDRows(ask, ann, Under([]byte("z")), 0)
	if err != nil || len(rows) != 1 || !bytes.Equal(rows[0].Value, []byte("three")) || len(d.idRows("ann", []byte("z"))) != 1 {
		t.Fatalf("the id without a device has the rows %+v, %v", rows, err)
	}
	if own, _ := IDRowsOfUser(ask, ann, 0); len(own) != 2 {
		t.Errorf("the user's deletion would drop %v", own)
	}
	asParty, _ := IDRowsOfUser(ask, wire.ClientID{Tenant: "acme", ID: "bob"}, 0)
	for _, name := range asParty {
		d.applyDropIDRow(new(name.DropOp()))
	}
	wantIndex(`T1 acme ann "zb"`)
}

func TestKeysOfTheStoresNamespaceAreDistinct(t *testing.T) {
	ofIDRows := []byte{
		indexOfExpiries, indexOfSetAside, indexOfFailing, indexOfStates, indexOfParties, indexOfJobs, indexDue[0], indexOfWaking,
		indexOfLargeStates, indexOfSchedules,
	}
	if string(ofIDRows) != indexes {
		t.Errorf("the indexes begin with %q, and not with %q", ofIDRows, indexes)
	}
	seen := map[byte]bool{}
	for _, first := range append(ofIDRows, attributeGroupRules[0], attributeRoom, attributeStamps, attributeStreams, firstQueueingKey[0], totalsKey[0]) {
		if seen[first] {
			t.Errorf("two kinds of keys begin with %q", first)
		}
		seen[first] = true
	}
}
