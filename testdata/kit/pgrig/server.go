// Package pgrig runs PostgreSQL for tests as teams run it: with a standby, behind PgBouncer, and
// across a network that can fall silent. Everything ends with its test.
package pgrig

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// access is the pg_hba.conf of a server. The user "careful" needs a password.
const access = "local all careful scram-sha-256\nlocal all all trust\nlocal replication all trust\n"

// serve ends a server when its standard input ends, and so also when the test is killed.
const serve = `signal=$1; shift; "$@" & read -r _; kill -$signal $!; wait`

// Server is a running PostgreSQL or PgBouncer. It listens only on a Unix socket.
type Server struct {
	Dir string // of its socket

	t     testing.TB
	cmd   []string
	ready func() bool
	end   func()
}

// Start starts a server, whose superuser is "imroute". It leaves the test to the third tier, and skips it if
// PostgreSQL is not installed.
func Start(t testing.TB) *Server {
	t.Helper()
	tier.Long(t, "starts PostgreSQL")
	if testing.Short() {
		t.Skip("long: needs PostgreSQL")
	}
	s := newServer(t)
	s.run("initdb", "-D", s.data(), "-U", "imroute", "-A", "trust", "-E", "UTF8", "--no-sync")
	s.write("data/pg_hba.conf", access)
	s.startPostgres()
	return s
}

// Standby starts a streaming standby of s. Commits of s wait for it.
func (s *Server) Standby() *Server {
	s.t.Helper()
	standby := newServer(s.t)
	standby.run("pg_basebackup", "-D", standby.data(), "-h", s.Dir, "-U", "imroute", "--write-recovery-conf", "--checkpoint=fast", "--no-sync")
	standby.startPostgres()
	s.Exec("alter system set synchronous_standby_names = '*'", "select pg_reload_conf()")
	s.await("the standby is synchronous", func() bool {
		return s.Value("select count(*) from pg_stat_replication where sync_state = 'sync'") == "1"
	})
	return standby
}

// Promote makes a standby the primary. It avoids pg_promote(), whose snapshot can block the replay
// that it waits for.
func (s *Server) Promote() {
	s.t.Helper()
	s.run("pg_ctl", "promote", "-D", s.data(), "--wait")
	s.await("the standby has left recovery", func() bool { return s.Value("select pg_is_in_recovery()") == "f" })
}

// Bouncer starts PgBouncer in transaction mode before s, with two connections to it for each user.
// It skips the test if PgBouncer is not installed.
func (s *Server) Bouncer(users ...string) *Server {
	s.t.Helper()
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		program, err = exec.LookPath("/usr/sbin/pgbouncer")
	}
	if err != nil {
		s.t.Skip("no pgbouncer here: `make tools` installs it")
	}
	b := newServer(s.t)
	b.write("users", `"`+strings.Join(users, "\" \"\"\n\"")+"\" \"\"\n")
	b.write("pgbouncer.ini", fmt.Sprintf(`[databases]
* = host=%s
[pgbouncer]
pool_mode = transaction
default_pool_size = 2
server_round_robin = 1
listen_port = 5432
unix_socket_dir = %s
auth_type = trust
auth_file = users
`, s.Dir, b.Dir))
	b.cmd = unprivileged("sh", "-c", serve, "sh", "KILL", program, "pgbouncer.ini")
	b.ready = func() bool {
		c, err := b.dial()
		return err == nil && c.Close() == nil
	}
	b.Run()
	return b
}

// Missing returns the reason why this machine cannot run a server, or "".
func Missing() string {
	if binaries() == "" {
		return "no PostgreSQL here: `make tools` installs it"
	}
	return ""
}

func newServer(t testing.TB) *Server {
	t.Helper()
	if why := Missing(); why != "" {
		t.Skip(why)
	}
	dir, err := os.MkdirTemp("", "imroute-postgres-") // t.TempDir is closed to other users
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{Dir: dir, t: t}
	t.Cleanup(func() {
		s.Stop()
		_ = os.RemoveAll(dir)
	})
	if os.Getuid() == 0 {
		if err := os.Chmod(dir, 0o777); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// unprivileged returns a command that does not run as root, which PostgreSQL refuses.
func unprivileged(cmd ...string) []string {
	if os.Getuid() == 0 {
		return append([]string{"runuser", "-u", "nobody", "--"}, cmd...)
	}
	return cmd
}

func (s *Server) data() string { return filepath.Join(s.Dir, "data") }

// run runs a program of PostgreSQL to its end.
func (s *Server) run(program string, args ...string) {
	s.t.Helper()
	all := unprivileged(append([]string{filepath.Join(binaries(), program)}, args...)...)
	cmd := exec.Command(all[0], all[1:]...)
	cmd.Dir = s.Dir
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v\n%s", program, err, out)
	}
}

func (s *Server) write(name, text string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.Dir, name), []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
}

func (s *Server) startPostgres() {
	s.t.Helper()
	s.cmd = unprivileged("sh", "-c", serve, "sh", "QUIT",
		filepath.Join(binaries(), "postgres"), "-D", s.data(), "-k", s.Dir, "-c", "listen_addresses=", "-c", "fsync=off")
	s.ready = func() bool {
		b, _ := os.ReadFile(filepath.Join(s.data(), "postmaster.pid"))
		return strings.Contains(string(b), "ready")
	}
	s.Run()
}

// Run starts a stopped server again.
func (s *Server) Run() {
	s.t.Helper()
	cmd := exec.Command(s.cmd[0], s.cmd[1:]...)
	var log strings.Builder
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.Dir, &log, &log
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	s.end = func() { _, _ = in.Close(), cmd.Wait() }
	if wait.Within(time.Minute, wait.True(s.ready)) != nil {
		s.Stop()
		s.t.Fatalf("the server does not start:\n%s", log.String())
	}
}

// Stop ends the server as a crash would.
func (s *Server) Stop() {
	if s.end != nil {
		s.end()
	}
	s.end = nil
}

func (s *Server) await(what string, done func() bool) {
	s.t.Helper()
	wait.Until(s.t, what, done)
}

// URL is the address at which a user finds the database that each server has.
func (s *Server) URL(user string) string { return "postgres://" + user + "@/postgres?host=" + s.Dir }

// Exec runs statements as the superuser, each in a transaction of its own.
func (s *Server) Exec(statements ...string) {
	s.t.Helper()
	for _, sql := range statements {
		s.Value(sql)
	}
}

// Value returns the first value that SQL selects as the superuser, or "".
func (s *Server) Value(sql string) string {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c, err := pgx.Connect(ctx, s.URL("imroute"))
	if err != nil {
		s.t.Fatal(err)
	}
	results, err := c.PgConn().Exec(ctx, sql).ReadAll()
	if err := errors.Join(err, c.Close(ctx)); err != nil {
		s.t.Fatalf("%s: %v", sql, err)
	}
	if len(results) == 0 || len(results[0].Rows) == 0 {
		return ""
	}
	return string(results[0].Rows[0][0])
}

// AddPoorUser makes the user "poor", with only the rights that docs/operate/store.md names.
func (s *Server) AddPoorUser() {
	s.t.Helper()
	s.Exec(`revoke all on database postgres from public;
		revoke all on schema public from public;
		create role poor login;
		grant connect on database postgres to poor;
		create schema imroute;
		grant usage, create on schema imroute to poor`)
}

// binaries returns the folder of the programs, or "". Debian has it outside of the PATH.
func binaries() string {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if out, err := exec.Command("pg_config", "--bindir").Output(); err == nil {
		found = append(found, strings.TrimSpace(string(out)))
	}
	if path, err := exec.LookPath("initdb"); err == nil {
		path, _ = filepath.EvalSymlinks(path) // the other programs may have no links
		found = append(found, filepath.Dir(path))
	}
	for _, dir := range slices.Backward(found) {
		if _, err := os.Stat(filepath.Join(dir, "initdb")); err == nil {
			return dir
		}
	}
	return ""
}
