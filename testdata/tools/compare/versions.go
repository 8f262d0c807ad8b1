package main

import (
	"fmt"
	"os/exec"
	"strings"
	"sync"
)

// natsServer builds the server when a row first needs it, and returns its path.
var natsServer = sync.OnceValues(func() (string, error) { return firstLine("go", "tool", "-n", "nats-server") })

func releaseVersion() (string, error) { return firstLine(*release, "version") }

func natsVersion() (string, error) {
	server, err := natsServer()
	if err != nil {
		return "", err
	}
	line, err := firstLine(server, "--version")
	return strings.Replace(line, ": v", " ", 1), err
}

// brokerVersions leaves a missing Mosquitto to the rows that need it.
func brokerVersions() (string, error) {
	versions, err := natsVersion()
	help, _ := exec.Command("mosquitto", "-h").Output() // it exits with an error after its help
	if line, _, found := strings.Cut(string(help), "\n"); found {
		versions += " and " + line
	}
	return versions, err
}

func etcdVersion() (string, error) {
	line, err := firstLine(*etcdServer, "--version")
	if err != nil {
		return "", fmt.Errorf(`%w ("make tools-conda" installs it)`, err)
	}
	return strings.Replace(line, " Version:", "", 1), nil
}
