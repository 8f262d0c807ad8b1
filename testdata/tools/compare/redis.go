package main

import (
	"net"
	"os"
	"os/exec"
	"strings"
)

func redisVersion() (string, error) {
	line, err := firstLine("redis-server", "--version")
	_, version, _ := strings.Cut(line, "v=")
	version, _, _ = strings.Cut(version, " ")
	return "Redis " + version, err
}

// redis starts one server, without replicas and without a disk.
func (r *rig) redis() (addr string, err error) {
	addr = freeAddr()
	host, port, _ := net.SplitHostPort(addr)
	if err := r.run(exec.Command("redis-server", "--bind", host, "--port", port, "--save", ""), os.Kill); err != nil {
		return "", err
	}
	return addr, eventually(func() error {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}
