// Package revocation keeps the certificate revocation lists of a node, and ends the connections whose
// certificates get on them.
//
// The lists come from the operator's own file, and can only take access away. So their signatures are not
// checked, and an overdue list stays in force.
package revocation

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/node/internal/base/reload"
	"imroute/node/textfile"
)

// maxFile limits the file in bytes. That is space for about a million entries.
const maxFile = 64 << 20

// Chains are the verified chains of a client's certificate, as in tls.ConnectionState.
type Chains = [][]*x509.Certificate

// Connection is a client's open connection with a certificate.
type Connection interface {
	// Revoked ends the connection. It must not wait, and may be called more than once.
	Revoked(why error)
}

// Lists are the lists in force. The zero value has none. Several goroutines may use it.
type Lists struct {
	byIssuer atomic.Pointer[map[string]*list]

	mu      sync.Mutex
	holders map[Connection]Chains
}

// Loader returns a function that replaces the lists by those of a file, and tells the holders of revoked
// certificates. After an error the former lists stay.
func (l *Lists) Loader(file string) func() error {
	return reload.SettledLoader(file, read, parse, l.set)
}

// derStart is the tag of the ASN.1 sequence with which a list in DER begins.
const derStart = "\x30"

// read returns DER as it is, and anything else as text.
func read(file string) ([]byte, error) {
	data, err := textfile.ReadBytes(file, maxFile)
	if err != nil || bytes.HasPrefix(data, []byte(derStart)) {
		return data, err
	}
	return textfile.Content(file, data)
}

func (l *Lists) set(lists map[string]*list) {
	l.byIssuer.Store(&lists)
	l.mu.Lock()
	holders := maps.Clone(l.holders)
	l.mu.Unlock()
	for h, chains := range holders {
		if why := l.Check(chains); why != nil {
			h.Revoked(why)
		}
	}
}

func (l *Lists) current() map[string]*list {
	if lists := l.byIssuer.Load(); lists != nil {
		return *lists
	}
	return nil
}

// Check returns an error if each chain has a revoked certificate.
func (l *Lists) Check(chains Chains) (why error) {
	for _, chain := range chains {
		i := slices.IndexFunc(chain, l.has)
		if i < 0 {
			return nil
		}
		why = fmt.Errorf("the certificate of %.64q with the serial number %X is revoked", chain[i].Subject, chain[i].SerialNumber)
	}
	return why
}

// has compares the names of authorities as text, because one name has several encodings.
func (l *Lists) has(cert *x509.Certificate) bool {
	var issuer pkix.RDNSequence
	if _, err := asn1.Unmarshal(cert.RawIssuer, &issuer); err != nil {
		return true // nobody can tell
	}
	of := l.current()[issuer.String()]
	return of != nil && of.serials[cert.SerialNumber.Text(16)]
}

// Watch is Check, and also tells h if a later list revokes its certificate. Forget must follow, even after
// an error.
func (l *Lists) Watch(h Connection, chains Chains) error {
	l.mu.Lock()
	if l.holders == nil {
		l.holders = map[Connection]Chains{}
	}
	l.holders[h] = chains
	l.mu.Unlock()
	return l.Check(chains) // only now, so that no list falls in between
}

// Forget ends a Watch, if there is one.
func (l *Lists) Forget(h Connection) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.holders, h)
}

// Overdue returns the authorities that have announced a newer list for a time before now.
func (l *Lists) Overdue(now time.Time) (issuers []string) {
	for issuer, of := range l.current() {
		if !of.due.IsZero() && of.due.Before(now) {
			issuers = append(issuers, issuer)
		}
	}
	slices.Sort(issuers)
	return issuers
}
