package postgres_test

import (
	"log/slog"
	"testing"

	"imroute/node/internal/store"
	"imroute/node/internal/store/postgres"
	"imroute/testdata/kit/pgrig"
)

// TestWriterForgetsRecalledText: a node that writes again must not feed other nodes from its memory
// of an earlier term.
func TestWriterForgetsRecalledText(t *testing.T) {
	url := pgrig.Start(t).URL("imroute")
	var writers [2]*postgres.Store
	for i := range writers {
		s, err := postgres.Open(t.Context(), url, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		writers[i] = s
	}
	toBob := store.Address{Name: "bob"}
	for i, ops := range [][]store.Op{
		{{Kind: store.Send, From: "alice", To: toBob, Sender: 1, ID: 1, Payload: []byte("secret")}},
		{{Kind: store.Recall, From: "alice", To: toBob, Seq: 1}},
		nil,
	} {
		s := writers[i%2]
		if err := s.Lead(t.Context(), uint64(i+1)); err != nil {
			t.Fatal(err)
		}
		s.Append(ops, func(_ []store.Answer, err error) {
			if err != nil {
				t.Fatal(err)
			}
		})
	}
	feed, err := writers[0].Feed(t.Context(), 0)
	if err != nil || len(feed) != 2 || len(feed[0].Payload) > 0 {
		t.Errorf("the feed is %+v, %v", feed, err)
	}
}
