package postgres

import (
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"testing"

	"imroute/testdata/kit/pgrig"
)

// awkward are passwords whose parts "zq…" must never be shown.
var awkward = []string{
	"zqa@zqb", "zqa@zqb@zqc", "zqa/zqb", "123/zqb", "zqa@zqb/zqc", "zqa@zqb?zqc", "zqa@zqb?zqc=zqd", "zqa?zqb", "zqa#zqb", "zqa:zqb",
	"zqa%zqb", "zqa zqb", "zqa zqb=zqc", "zqa'zqb", `zqa\zqb`, "zqa&zqb", "zqa&zqb=zqc", "zqa=zqb", "zqa@[zqb", "zqa,zqb@zqc,zqd",
	"zqa\nzqb", "zqa\x00zqb", "zqaä@zqb", "zqa://zqb", "@zqa", "zqa@",
}

// addressesWith returns all ways to write a password into an address without escaping it.
func addressesWith(password, user, hostPort string) (all []string) {
	host, port, _ := strings.Cut(hostPort, ":")
	for _, form := range []string{
		"postgres://%[2]s:%[1]s@%[3]s/postgres", "postgresql://%[2]s:%[1]s@%[3]s", "postgres://%[2]s:%[1]s@%[3]s/postgres?sslmode=wrong",
		"postgres://%[2]s@%[3]s/postgres?password=%[1]s", "postgres://%[3]s?user=%[2]s&password=%[1]s", "jdbc:postgresql://%[2]s:%[1]s@%[3]s/postgres?a=b",
		"host=%[4]s port=%[5]s user=%[2]s password=%[1]s", "host=%[4]s port=%[5]s user=%[2]s password = '%[1]s' connect_timeout=x",
	} {
		all = append(all, fmt.Sprintf(form, password, user, hostPort, host, port))
	}
	return all
}

// shown returns what errors can show of an address.
func shown(address string) string {
	cfg, err := configure(address)
	if err != nil {
		return err.Error()
	}
	c := cfg.ConnConfig
	text := fmt.Sprint(c.Host, c.User, c.Database)
	for _, f := range c.Fallbacks {
		text += f.Host
	}
	return text
}

func TestPasswordIsNoOtherPart(t *testing.T) {
	for _, password := range awkward {
		for _, address := range addressesWith(password, "me", "127.0.0.1:5432") {
			if text := shown(address); strings.Contains(text, "zq") {
				t.Errorf("%q shows %q", address, text)
			}
		}
	}
}

func FuzzAddress(f *testing.F) {
	for _, password := range awkward {
		f.Add(password)
	}
	f.Fuzz(func(t *testing.T, password string) {
		if strings.Contains(password, "?") && strings.Contains(password, "=") {
			return // it may be a whole address with parameters
		}
		if text := shown("postgres://me:zq" + password + "zq@127.0.0.1/postgres"); strings.Contains(text, "zq") {
			t.Errorf("%q shows %q", password, text)
		}
	})
}

func TestAddresses(t *testing.T) {
	for address, want := range map[string]string{
		"postgres://me:a@b@one/db":                          "me a@b one db 3s",
		"postgres://me:a%40b@one/db?connect_timeout=20":     "me a@b one db 20s",
		"postgres://me:a?b#c@one,two:6/db":                  "me a?b#c one db 3s",
		"postgres://one/db?user=me@azure&password=a@b":      "me@azure a@b one db 3s",
		"postgres://me:a@one?application_name=a@b&dbname=x": "me a one x 3s",
		"host=one user=me password='a://b@c' dbname=db":     "me a://b@c one db 3s",
	} {
		cfg, err := configure(address)
		if err != nil {
			t.Errorf("%s: %v", address, err)
			continue
		}
		c := cfg.ConnConfig
		if got := fmt.Sprintln(c.User, c.Password, c.Host, c.Database, c.ConnectTimeout); got != want+"\n" {
			t.Errorf("%s is read as %s", address, got)
		}
	}
}

// TestPasswordStaysSecret: neither the errors of a real server nor the log show a password.
func TestPasswordStaysSecret(t *testing.T) {
	server := pgrig.Start(t)
	server.Exec("create role careful superuser login password 'zqa@zqb'")
	addr := server.Network().Addr
	var log strings.Builder
	try := func(address string) error {
		s, err := Open(t.Context(), address, slog.New(slog.NewTextHandler(&log, nil)))
		if err == nil {
			s.Close()
		}
		if text := fmt.Sprintf("%v %+v %s", err, err, &log); strings.Contains(text, "zq") {
			t.Errorf("%q shows %q", address, text)
		}
		return err
	}
	for _, password := range awkward {
		for _, address := range addressesWith(password, "imroute", addr) {
			if !strings.Contains(shown(address), "zq") { // otherwise that name would be looked up
				_ = try(address)
			}
		}
	}
	for _, password := range []string{"zqa@zqb", url.QueryEscape("zqa@zqb")} {
		if err := try("postgres://careful:" + password + "@" + addr + "/postgres"); err != nil {
			t.Error(err)
		}
	}
}
