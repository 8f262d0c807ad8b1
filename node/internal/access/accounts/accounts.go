// Package accounts logs MQTT clients in as Mosquitto does: by a password file, by a name from a
// certificate, or anonymously. It holds the present password file and ACL file, and ends the sessions
// whose password has gone. Package access asks the ACL file.
package accounts

import (
	"context"
	"maps"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"

	"imroute/mesh/wire"
	"imroute/node/internal/access/acl"
	"imroute/node/passwd"
)

// Config says whom a Directory lets in, beside the users of a password file.
type Config struct {
	Anonymous    bool // clients without a user name
	Certificates bool // may prove user names, so a name without proof counts for nothing
	Webhook      bool // the login webhook checks the passwords of other users

	Tenant string // of all accounts
}

// Session is a connection that has logged in.
type Session interface {
	Client() wire.ClientID
	// Close does not block.
	Close(code wire.Code, text string)
}

// Directory has the accounts of one node. Its methods are safe for concurrent use. A node without
// accounts has a nil Directory, on which all methods but LogIn, Named, Watch, Forget and the setters may be called.
type Directory struct {
	cfg     Config
	hashing chan struct{} // one for each hash that is being computed

	users   atomic.Pointer[map[string]*user] // nil: there is no password file; changed under mu
	acl     atomic.Pointer[acl.List]         // nil: there is no ACL file
	changes atomic.Uint32
	peers   atomic.Pointer[[]string] // see SetPeers; nil: unknown

	mu       sync.Mutex
	sessions map[*Account]Session // those that depend on a password
	watchers map[Watcher]struct{}
}

// maxHashing bounds the memory of Argon2id, which takes 46 MiB for each of Mosquitto's hashes.
const maxHashing = 4

// New returns a Directory without files.
func New(cfg Config) *Directory {
	slots := min(max(runtime.GOMAXPROCS(0)/2, 1), maxHashing) // the other processors serve connected clients
	return &Directory{cfg: cfg, hashing: make(chan struct{}, slots), sessions: map[*Account]Session{}, watchers: map[Watcher]struct{}{}}
}

// SetACL puts an ACL file in force, also for connected clients.
func (d *Directory) SetACL(list *acl.List) {
	d.acl.Store(list)
	d.changes.Add(1)
	d.mu.Lock()
	watchers := maps.Clone(d.watchers)
	d.mu.Unlock()
	for w := range watchers {
		w.ACLChanged()
	}
}

// Watcher has something that a new ACL file may forbid.
type Watcher interface {
	// ACLChanged does not block.
	ACLChanged()
}

// Watch tells w of each later ACL file, until Forget. It may be repeated.
func (d *Directory) Watch(w Watcher) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.watchers[w] = struct{}{}
}

// Forget ends a Watch, if there is one.
func (d *Directory) Forget(w Watcher) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.watchers, w)
}

// ACL returns the ACL file in force, or nil.
func (d *Directory) ACL() *acl.List {
	if d == nil {
		return nil
	}
	return d.acl.Load()
}

// HasACL reports whether there is an ACL file.
func (d *Directory) HasACL() bool { return d.ACL() != nil }

// Changes counts the calls of SetACL. An answer of ACL holds while the count from before it stands.
func (d *Directory) Changes() uint32 {
	if d == nil {
		return 0
	}
	return d.changes.Load()
}

var errRevoked = wire.Errorf(wire.Forbidden, "this user has been removed from the password file, or has a new password")

// SetPasswords puts a password file in force. It closes the sessions of users whose line has changed or gone.
func (d *Directory) SetPasswords(hashes map[string]passwd.Hash) {
	d.mu.Lock()
	former, users := d.known(), make(map[string]*user, len(hashes))
	for name, hash := range hashes {
		if u := former[name]; u != nil && u.hash.Equal(hash) {
			users[name] = u
		} else {
			users[name] = newUser(hash)
		}
	}
	d.users.Store(&users)
	for name, u := range former {
		u.revoked.Store(users[name] != u)
	}
	var ended []Session
	for a, s := range d.sessions {
		if a.Revoked() {
			ended = append(ended, s)
		}
	}
	d.mu.Unlock()
	for _, s := range ended {
		s.Close(errRevoked.Code, errRevoked.Text)
	}
}

func (d *Directory) known() map[string]*user {
	if d == nil || d.users.Load() == nil {
		return nil
	}
	return *d.users.Load()
}

// Has reports whether the password file has a user.
func (d *Directory) Has(user string) bool { return d.known()[user] != nil }

// Empty reports whether there is a password file without a user.
func (d *Directory) Empty() bool {
	users := d.known()
	return users != nil && len(users) == 0
}

// Decides reports whether LogIn has the last word on a client that has neither a token nor a certificate.
func (d *Directory) Decides(user, password string) bool {
	if d == nil || d.known() == nil && !d.cfg.Anonymous {
		return false
	}
	return d.Has(user) || !d.cfg.Webhook || user == "" && password == ""
}

var (
	errNoName = wire.Errorf(wire.Forbidden, "this node takes no anonymous clients: send a user name and a password")
	errWrong  = wire.Errorf(wire.Forbidden, "the password file has no such user, or another password")
)

// LogIn returns the account of a client for which Decides is true. It may wait for its turn to hash.
func (d *Directory) LogIn(ctx context.Context, user, password, clientID string) (*Account, *wire.Error) {
	users := d.known()
	switch {
	case user == "" && !d.cfg.Anonymous:
		return nil, errNoName
	case user == "", users == nil && d.cfg.Certificates:
		return d.Named("", clientID), nil
	case users == nil:
		return d.Named(user, clientID), nil
	case users[user] == nil || password == "":
		return nil, errWrong
	}
	a := d.Named(user, clientID)
	a.proof = users[user]
	if why := a.proof.check(ctx, password, d.hashing); why != nil {
		return nil, why
	}
	return a, nil
}

// Enter returns why a session may not be registered, or nil. Every session must pass it, and then Leave.
// a is nil for a session without an account, which must not take the id of one.
func (d *Directory) Enter(s Session, a *Account) *wire.Error {
	switch id := s.Client(); {
	case d == nil:
		return nil
	case a == nil && (id.Tenant == "" || id.Tenant == d.cfg.Tenant) && strings.HasPrefix(id.ID, IDPrefix):
		return wire.Errorf(wire.Forbidden, "ids that begin with %s are reserved for MQTT clients that log in by user name", IDPrefix)
	case a == nil || a.proof == nil:
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if a.Revoked() { // since the password was checked
		return errRevoked
	}
	d.sessions[a] = s
	return nil
}

// Leave forgets the session of an account, which may be nil.
func (d *Directory) Leave(a *Account) {
	if a == nil || a.proof == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.sessions, a)
}
