package store

import (
	"bytes"
	"fmt"
	"testing"

	"imroute/raftfsm"
)

// TestRecordIsFrozen: databases have these attributes.
func TestRecordIsFrozen(t *testing.T) {
	got := ""
	for _, n := range RecordAttributes(RecordHead{Cluster: 7, Generation: 100, Inherited: true}, []raftfsm.GroupRule{
		{Tenant: raftfsm.AllTenants, Flags: raftfsm.GroupPrivate},
		{Tenant: "acme", Group: "news", User: "ann", Flags: raftfsm.GroupWriter},
		{Group: "removed"},
	}) {
		got += fmt.Sprintf("%q=%x ", n.Key, n.Value)
	}
	if want := `"G"=a3010702186403f5 "G*\x00\x00"=01 "Gacme\x00news\x00ann"=10 "G\x00removed\x00"= `; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func FuzzRecordedRule(f *testing.F) {
	f.Add([]byte("Gacme\x00news\x00ann"), []byte{1})
	f.Fuzz(func(t *testing.T, key, value []byte) {
		rule, err := recordedRule(Attribute{Key: key, Value: value})
		if err != nil {
			return
		}
		if n := RecordAttributes(RecordHead{}, []raftfsm.GroupRule{rule})[1]; !bytes.Equal(n.Key, key) || !bytes.Equal(n.Value, value) {
			t.Errorf("read as %+v", rule)
		}
	})
}
