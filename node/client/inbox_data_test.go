package client

import (
	"strings"
	"testing"
)

func TestInboxCountsData(t *testing.T) {
	q := newInbox(1000)
	m := &Message{From: "ann", To: "bob", Seq: 1, At: 1, Data: strings.Repeat("1", 1000)}
	if q.put(m) {
		t.Error("the inbox has room after data of its whole size")
	}
	q.revise(&Revision{Kind: DataSet, With: m.conversation("bob"), Seq: 1, At: 2, Data: "2"}, "bob")
	if got, _ := q.take(nil); got.Data != "2" || q.bytes.Load() != 0 {
		t.Errorf("the data is %.10q, and the empty inbox counts %d bytes", got.Data, q.bytes.Load())
	}
}
