package postgres

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/wait"
)

func startServer(t *testing.T) *pgrig.Server {
	return pgrig.Start(t)
}

func TestRotatedPassword(t *testing.T) {
	server := startServer(t)
	server.AddPoorUser()
	save := func(file, text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	save(server.Value("show hba_file"), "local all poor scram-sha-256\nlocal all all trust\n")
	server.Stop()
	server.Run()

	url, file := server.URL("poor"), filepath.Join(t.TempDir(), "secret")
	for prefix, from := range map[string]credentials{
		"*:*:*:poor:":      {url: url + "&passfile=" + file},
		url + "&password=": {url: url + "&password=first", file: file},
	} {
		server.Exec("alter role poor password 'first'")
		save(file, prefix+"first\n")
		s, err := open(t.Context(), from, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		connect := func() error {
			s.disconnect()
			return s.pool.Ping(t.Context())
		}
		server.Exec("alter role poor password 'second'")
		wait.Until(t, "the former password to be refused", func() bool { return hasCode(connect(), "28") })
		save(file, prefix+"second\n")
		wait.For(t, "a connection with the new password", connect)
		s.Close()
	}
}

func TestServerThatLacksAFeatureIsRefused(t *testing.T) {
	server := startServer(t)
	server.AddPoorUser()
	for _, c := range []struct{ feature, removal string }{
		{"pg_current_xact_id", "revoke execute on function pg_current_xact_id from public"},
		{"xmin", `alter table imroute.progress rename to hidden;
			create view imroute.progress as select * from imroute.hidden; grant all on imroute.progress to poor`},
	} {
		server.Exec(c.removal)
		s, err := Open(t.Context(), server.URL("poor"), slog.New(slog.DiscardHandler))
		if err == nil {
			s.Close()
		}
		if err == nil || !strings.Contains(err.Error(), "does not offer "+c.feature) {
			t.Errorf("without %s: %v", c.feature, err)
		}
	}
}
