package node

import (
	"errors"
	"fmt"

	"imroute/mesh/wire"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/access/acl"
	"imroute/node/internal/base/reload"
	"imroute/node/passwd"
	"imroute/node/textfile"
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
	if o.Tenant != "" && !c.hasAccounts() {
		return errors.New("--mqtt-tenant would apply to no client: give --mqtt-password-file FILE or --mqtt-anonymous")
	}
	if err := (wire.ClientID{Tenant: o.Tenant, ID: "any"}).Validate(); err != nil {
		return fmt.Errorf("mqtt-tenant: %w", err)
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
		Tenant: o.Tenant,
	})
	if o.PasswordFile != "" {
		err = n.files.Add("--mqtt-password-file", loaderOf(o.PasswordFile, passwd.Parse, d.SetPasswords), o.PasswordFile)
	}
	if err == nil && o.ACLFile != "" {
		err = n.files.Add("--mqtt-acl-file", loaderOf(o.ACLFile, acl.Parse, d.SetACL), o.ACLFile)
	}
	return d, err
}

func loaderOf[Content any](path string, parse func([]byte) (Content, error), set func(Content)) func() error {
	read := func(path string) ([]byte, error) { return textfile.Read(path, textfile.MaxAccountsFile) }
	return reload.SettledLoader(path, read, parse, set)
}

// accountHints advises operators about the password file and the ACL file. These are no problems of health,
// because a problem would stop a rolling restart.
func (n *Node) accountHints() []string {
	hints := n.anonymousHints()
	if n.accounts.Empty() {
		hints = append(hints, "node "+n.name+": the MQTT password file has no users, so no device can log in with it: "+
			"check --mqtt-password-file, or add a user with `imctl mqtt passwd`")
	}
	if n.accounts.PeersDiffer() {
		hints = append(hints, "the nodes have different rules in --mqtt-acl-file, so persistent sessions also queue "+
			"what they may not read: give all nodes the same file")
	}
	return hints
}

// anonymousHints advises operators whose MQTT listener is open to everybody.
func (n *Node) anonymousHints() []string {
	switch o := &n.cfg.MQTTOptions; {
	case !o.Anonymous || n.cfg.Dev:
		return nil
	case o.ACLFile == "":
		return []string{"an anonymous MQTT client may publish to every topic, and read those of all devices: confine it with --mqtt-acl-file"}
	case o.PasswordFile == "" && !n.cfg.mqttListeners().CertificatesNameUsers() && n.cfg.Webhook.LoginURL == "":
		return []string{"an MQTT client may claim any user name of --mqtt-acl-file: check names with --mqtt-password-file"}
	}
	return nil
}
