package storetest

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/pgrig"
)

// TestWriterRetiresSenders uses PostgreSQL, because a test can make its rows a day old.
func TestWriterRetiresSenders(t *testing.T) {
	url := pgrig.Start(t).URL("imroute")
	c := testcluster.Parallel(t)
	n := c.Found("n1", func(cfg *node.Config) { cfg.Store = url })
	alice := c.Dial("alice", n)
	for i := range 5 {
		r, err := alice.SendTo(c.Ctx, client.ToClient("bob"), []byte("hi"), client.KeepOnce(fmt.Sprint("order-", i)), client.WithTimeout(wire.MaxTimeout))
		if r.Code != wire.Stored {
			t.Fatalf("%+v, %v", r, err)
		}
	}
	db, err := pgx.Connect(c.Ctx, url)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close(c.Ctx)
	if _, err := db.Exec(c.Ctx, "update imroute.sender set time = time - interval '25 hours'"); err != nil {
		t.Fatal(err)
	}
	if err := n.Parts().SetStoreRule(c.Ctx, admin.StoreRule{Count: 2}); err != nil {
		t.Fatal(err)
	}
	c.Until("only the senders of kept messages are left", func() error {
		var senders int
		if err := db.QueryRow(c.Ctx, "select count(*) from imroute.sender").Scan(&senders); err != nil || senders != 2 {
			return fmt.Errorf("%d senders, %v", senders, err)
		}
		return nil
	})
}
