package node

import (
	"errors"

	"imroute/node/internal/access/accounts"
	"imroute/node/internal/access/acl"
	"imroute/node/internal/base/settled"
	"imroute/node/passwd"
	"imroute/node/reload"
)

// hasAccounts reports whether MQTT clients can log in by user name, or without one.
func (c *Config) hasAccounts() bool {
	o := &c.MQTTOptions
	return o.PasswordFile != "" || o.ACLFile != "" || o.Anonymous || c.mqttListeners().CertificatesNameUsers()
}

func (c *Config) validateAccounts() error {
	o := &c.MQTTOptions
	if o.ACLFile != "" && o.PasswordFile == "" && !o.Anonymous && !c.mqttListeners().CertificatesNameUsers() {
		return errors.New("--mqtt-acl-file would apply to no client: give --mqtt-password-file FILE or --mqtt-anonymous")
	}
	return nil
}

// openAccounts reads the password file and the ACL file, and follows their changes. It returns nil if
// the node has no accounts.
func (n *Node) openAccounts() (d *accounts.Directory, err error) {
	o := &n.cfg.MQTTOptions
	if !n.cfg.hasAccounts() {
		return nil, nil //nolint:nilnil // a nil Directory is ready for use
	}
	d = accounts.New(accounts.Config{
		Anonymous: o.Anonymous, Certificates: n.cfg.mqttListeners().CertificatesNameUsers(), Webhook: n.cfg.Webhook.LoginURL != "",
	})
	if o.PasswordFile != "" {
		err = n.files.Add("--mqtt-password-file", loaderOf(o.PasswordFile, passwd.Parse, d.SetPasswords), o.PasswordFile)
	}
	if err == nil && o.ACLFile != "" {
		err = n.files.Add("--mqtt-acl-file", loaderOf(o.ACLFile, acl.Parse, d.SetACL), o.ACLFile)
	}
	return d, err
}

const maxAccountsFile = 256 << 20 // bytes; about two million users

func loaderOf[Content any](path string, parse func([]byte) (Content, error), set func(Content)) func() error {
	read := func(path string) ([]byte, error) { return reload.ReadText(path, maxAccountsFile) }
	return settled.Loader(path, read, parse, set)
}

// accountHints advises operators whose MQTT listener is open to everybody.
func (n *Node) accountHints() []string {
	switch o := &n.cfg.MQTTOptions; {
	case !o.Anonymous || n.cfg.Dev:
		return nil
	case o.ACLFile == "":
		return []string{"an anonymous MQTT client may publish and subscribe to every topic: confine it with --mqtt-acl-file"}
	case o.PasswordFile == "" && !n.cfg.mqttListeners().CertificatesNameUsers() && n.cfg.Webhook.LoginURL == "":
		return []string{"an MQTT client may claim any user name of --mqtt-acl-file: check names with --mqtt-password-file"}
	}
	return nil
}
