package contracttest

import (
	"bytes"
	"errors"
	"math"
	"testing"

	"github.com/jackc/pgx/v5"

	"imroute/node/internal/store"
	"imroute/testdata/kit/pgrig"
)

// In these samples bob/web has sent "one" to "four" to ann and "five" to eve. All but "one" are
// withheld, and he has recalled "four".
const withheldSample = sample("../../../../testdata/formats/3/blocks")

func TestFrozenWithheld(t *testing.T) {
	check := func(t *testing.T, s testStore) {
		ann, bob, eve := &user{t: t, s: s, name: "ann"}, &user{t: t, s: s, name: "bob"}, &user{t: t, s: s, name: "eve"}
		ann.wantNews("frozen", "bob last 1 read 0 seen 0 unread 1 first 1", "b1:one")
		eve.wantNews("frozen", "", "")
		bob.want("his page", bob.page("ann", store.Question{}), "b1:one b2:two b3:three b4:-")
	}
	t.Run("embedded", func(t *testing.T) {
		g := openGroup(t, t.TempDir())
		defer g.Close()
		if err := g.RestoreBackup(t.Context(), bytes.NewReader(withheldSample.read(t, "conversations"))); err != nil {
			t.Fatal(err)
		}
		check(t, g)
	})
	t.Run("postgres", func(t *testing.T) {
		url := pgrig.Start(t).URL("imroute")
		conn, err := pgx.Connect(t.Context(), url)
		if err != nil {
			t.Fatal(err)
		}
		_, err = conn.Exec(t.Context(), string(withheldSample.read(t, "postgres.sql")))
		if err := errors.Join(err, conn.Close(t.Context())); err != nil {
			t.Fatal(err)
		}
		store := openPostgres(t, url)
		if err := store.Lead(t.Context(), math.MaxInt64); err != nil {
			t.Fatal(err)
		}
		check(t, store)
	})
}
