package mqttlogintest

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/passwd"
)

// files are a password file and an ACL file.
type files struct{ passwords, acl string }

func newFiles(t *testing.T, passwords, acl string) files {
	dir := t.TempDir()
	f := files{filepath.Join(dir, "passwords"), filepath.Join(dir, "acl")}
	replace(t, f.passwords, passwords)
	replace(t, f.acl, acl)
	return f
}

func (f files) use(cfg *node.Config) {
	testcluster.WithMQTT(cfg)
	cfg.Dev = false
	cfg.MQTTOptions.PasswordFile, cfg.MQTTOptions.ACLFile = f.passwords, f.acl
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// replace makes the file look old, so that a node does not wait for further writes.
func replace(t *testing.T, path, text string) {
	t.Helper()
	settled := time.Now().Add(-time.Minute)
	check(t, os.WriteFile(path+".new", []byte(text), 0o600))
	check(t, os.Chtimes(path+".new", settled, settled))
	check(t, os.Rename(path+".new", path))
}

func passwordOf(user string) string { return "secret of " + user }

func lineOf(t *testing.T, kind passwd.Kind, user, password string) string {
	h, err := passwd.New(kind, password)
	check(t, err)
	return user + ":" + h.String() + "\n"
}

func linesOf(t *testing.T, users ...string) (text string) {
	for _, user := range users {
		text += lineOf(t, passwd.SHA512, user, passwordOf(user))
	}
	return text
}

// as returns a CONNECT with the right password. Without a user it is anonymous.
func as(user, id string) packet.Connect {
	hello := packet.Connect{Version: packet.V5, ClientID: id, CleanStart: true}
	if user != "" {
		hello.UserName, hello.Password = packet.Some(user), []byte(passwordOf(user))
	}
	return hello
}

func persistent(hello packet.Connect) packet.Connect {
	hello.CleanStart = false
	if hello.Version == packet.V5 {
		hello.SessionExpiry = 3600
	}
	return hello
}

func mayPublish(c *mqtttest.Client, topic string) bool {
	return !c.TryPublish(packet.Publish{Topic: topic, QoS: 1}).Failed()
}
