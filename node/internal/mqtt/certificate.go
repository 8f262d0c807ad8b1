package mqtt

import (
	"context"
	"crypto/x509"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/mqtt/listener"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/transport"
)

// logIn applies the rules of the client's listener. Unless a certificate says who the client is, authenticate
// decides.
func (c *conn) logIn(ctx context.Context) (id auth.Identity, why *wire.Error) {
	chains := transport.Certificates(c.stream)
	if len(chains) == 0 {
		return c.withoutCertificate(ctx)
	}
	if lists := c.server.Revoked; lists != nil {
		if err := lists.Watch(c, chains); err != nil {
			return id, wire.Errorf(wire.Forbidden, "%v", err)
		}
	}
	cert := chains[0][0]
	if c.via.Identity == listener.None {
		id, why = c.withoutCertificate(ctx)
	} else {
		id, why = c.byCertificate(cert)
	}
	if id.Expires.IsZero() || cert.NotAfter.Before(id.Expires) {
		id.Expires = cert.NotAfter
	}
	return id, why
}

// withoutCertificate is authenticate for a listener that may refuse anonymous clients. A client with a name that
// nobody has checked is one too.
func (c *conn) withoutCertificate(ctx context.Context) (auth.Identity, *wire.Error) {
	id, why := c.authenticate(ctx)
	if why == nil && c.via.NoAnonymous && c.account != nil && !c.server.Accounts.Has(c.hello.UserName.Value) {
		why = wire.Errorf(wire.Forbidden, "this port takes no anonymous clients: send a user name and its password")
	}
	return id, why
}

// byCertificate ignores the user name and the password of the CONNECT.
func (c *conn) byCertificate(cert *x509.Certificate) (id auth.Identity, why *wire.Error) {
	name := c.via.Identity.Name(cert)
	if c.via.Identity != listener.ClientID {
		if name == "" {
			return id, c.refuse(packet.BadUserNameOrPassword, "the client's certificate has no name that could be its user name")
		}
		return c.asUser(name), nil
	}
	if name == "" {
		return id, c.refuse(packet.ClientIDNotValid, "the client's certificate has no common name (CN), which would be its id")
	}
	if err := (wire.ClientID{ID: name}).Validate(); err != nil {
		return id, c.refuse(packet.ClientIDNotValid, "the certificate's common name (CN) is not a valid id: %v", err)
	}
	if isDeviceOf(name, c.hello.ClientID) {
		name = c.hello.ClientID
	}
	c.device = true
	c.node.Adopt(nil)
	return auth.Identity{Client: wire.ClientID{ID: name}, Grants: c.server.CertGrants}, nil
}

// Revoked implements revocation.Connection.
func (c *conn) Revoked(why error) { c.host.Close(wire.Forbidden, why.Error()) }

func (c *conn) forgetCertificate() {
	if lists := c.server.Revoked; lists != nil && c.via.ClientCert != "" {
		lists.Forget(c)
	}
}
