//go:build unix

package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
)

// postgres starts an empty database with default settings, and returns its URL.
func (r *rig) postgres() (string, error) {
	programs, err := postgresPrograms()
	if err != nil {
		return "", err
	}
	dir, err := r.folder()
	if err != nil {
		return "", err
	}
	owner, err := giveToPostgres(dir)
	if err != nil {
		return "", err
	}
	command := func(name string, args ...string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(programs, name), args...)
		cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Credential: owner}
		return cmd
	}
	out, err := command("initdb", "--no-sync", "--auth=trust", "--username=compare", "--encoding=UTF8", "--no-locale", dir).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("initdb: %w: %s", err, out)
	}
	addr := freeAddr()
	host, port, _ := net.SplitHostPort(addr)
	if err := r.run(command("postgres", "-D", dir, "-h", host, "-p", port, "-k", ""), syscall.SIGQUIT); err != nil {
		return "", err
	}
	err = eventually(func() error {
		return command("pg_isready", "-h", host, "-p", port, "-U", "compare", "-d", "postgres").Run()
	})
	return "postgres://compare@" + addr + "/postgres?sslmode=disable", err
}

func postgresPrograms() (string, error) {
	if debian, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb"); len(debian) > 0 {
		return filepath.Dir(debian[len(debian)-1]), nil
	}
	path, err := exec.LookPath("initdb")
	if err != nil {
		return "", fmt.Errorf("this row needs PostgreSQL's server programs: %w", err)
	}
	path, err = filepath.EvalSymlinks(path)
	return filepath.Dir(path), err
}

// giveToPostgres returns the account to run the server as, or nil for ours. It refuses to run as root.
func giveToPostgres(dir string) (*syscall.Credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	account, err := user.Lookup("postgres")
	if err != nil {
		return nil, err
	}
	uid, uidErr := strconv.Atoi(account.Uid)
	gid, gidErr := strconv.Atoi(account.Gid)
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, errors.Join(uidErr, gidErr, os.Chown(dir, uid, gid))
}
