package postgres

import (
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"imroute/node/textfile"
)

// maxAddressFile limits the file that has the address, in bytes.
const maxAddressFile = 64 << 10

// credentials says where a new connection finds its password and certificates. Managed servers rotate
// both, and pgx reads their files only when it parses an address.
type credentials struct {
	url  string
	file string // has a later form of url; may be empty
}

// refresh gives c the present password, and the present certificates of its hosts. If a file cannot be
// read, as while it is being replaced, c stays as it was at the start.
func (from credentials) refresh(c *pgconn.Config) {
	url := from.url
	if from.file != "" {
		text, err := textfile.Read(from.file, maxAddressFile)
		if url = strings.TrimSpace(string(text)); err != nil || url == "" {
			return
		}
	}
	parsed, err := parseAddress(url)
	if err != nil {
		return
	}
	// Only a restart moves a node to another database.
	if now := parsed.ConnConfig; now.Host == c.Host && now.Port == c.Port && now.Database == c.Database {
		c.User, c.Password = now.User, now.Password
		c.TLSConfig, c.Fallbacks = now.TLSConfig, now.Fallbacks
	}
}
