package postgres

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// connectWait is how long each host may take to accept a connection, unless the address has a
// connect_timeout.
const connectWait = 3 * time.Second

// errEscape quotes nothing: in an address that is read wrongly, any part may belong to the password.
var errEscape = errors.New("write special characters in user, password and database as in a URL: @ as %40, / as %2F, % as %25, & as %26, a space as %20")

// configure reads a connection string. No error contains any part of a password.
func configure(url string) (*pgxpool.Config, error) {
	cfg, err := parseAddress(url)
	if err != nil {
		return nil, unfit("its address is not valid, want postgres://USER:PASSWORD@HOST:PORT/DATABASE: %v", err)
	}
	c := cfg.ConnConfig
	if c.ConnectTimeout == 0 {
		c.ConnectTimeout = connectWait
	}
	if c.RuntimeParams["application_name"] == "" {
		c.RuntimeParams["application_name"] = "imroute"
	}
	// Unnamed statements work behind PgBouncer in transaction mode. The server also plans them for
	// the present size of the tables, where it would keep a plan that was good for empty ones.
	c.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
	c.DescriptionCacheCapacity = max(c.DescriptionCacheCapacity, 128)

	otherHost := func(f *pgconn.FallbackConfig) bool { return f.Host != c.Host || f.Port != c.Port }
	switch {
	case c.ValidateConnect != nil || strings.Contains(url, "target_session_attrs") || os.Getenv("PGTARGETSESSIONATTRS") != "":
	case slices.ContainsFunc(c.Fallbacks, otherHost):
		c.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	default: // default_transaction_read_only does no harm here: transactions ask to write
		c.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
	}
	return cfg, nil
}

// parseAddress is pgxpool.ParseConfig, whose errors hide only passwords that are well-formed.
func parseAddress(url string) (*pgxpool.Config, error) {
	url, ok := unambiguous(url)
	if !ok {
		return nil, errEscape
	}
	cfg, err := pgxpool.ParseConfig(url)
	if err == nil {
		return cfg, nil
	}
	var parse *pgconn.ParseConfigError
	if !errors.As(err, &parse) {
		return nil, errEscape
	}
	parse.ConnString = ""
	text := strings.TrimPrefix(parse.Error(), "cannot parse ``: ")
	switch {
	case strings.HasPrefix(text, "failed to parse as keyword"):
		return nil, errors.New("a value with spaces needs single quotes, and a quote or backslash needs a backslash before it")
	case strings.HasPrefix(text, "failed to parse as"):
		return nil, errEscape
	case strings.Contains(text, "port"):
		return nil, fmt.Errorf("%s; %w", text, errEscape)
	}
	return nil, errors.New(text)
}

// freeText lists the parameters whose values may contain an "@".
var freeText = []string{
	"user", "password", "dbname", "host", "application_name", "options", "passfile", "service", "servicefile",
	"sslcert", "sslkey", "sslpassword", "sslrootcert", "krbspn",
}

// unambiguous escapes each "@" in the password of a URL. It returns false if the password may reach
// further than pgx would assume. Its end would become a host or a database then, which errors name.
func unambiguous(url string) (string, bool) {
	scheme, rest, isURL := strings.Cut(url, "://")
	if !isURL || strings.Contains(scheme, "=") {
		return url, true // keywords and values
	}
	if scheme != "postgres" && scheme != "postgresql" {
		return "", false
	}
	authority, _, _ := strings.Cut(rest, "/")
	login := authority[:strings.LastIndex(authority, "@")+1]
	if first, more, _ := strings.Cut(login, "@"); strings.Contains(more, "?") {
		login = first + "@" // the other "@" may belong to a parameter
	}
	rest = rest[len(login):]
	place, query, _ := strings.Cut(rest, "?")
	if strings.Contains(place, "@") || strings.Contains(login, "?") && strings.Contains(login, "password=") {
		return "", false
	}
	for parameter := range strings.SplitSeq(query, "&") {
		name, _, _ := strings.Cut(parameter, "=")
		if strings.Contains(parameter, "@") && !slices.Contains(freeText, name) {
			return "", false
		}
	}
	return scheme + "://" + strings.Replace(login, "@", "%40", strings.Count(login, "@")-1) + rest, true
}

// hider returns what takes doubtful parameters out of an error. In password=a&b=c, pgx takes the end
// of the password for a setting b, and the server names the settings that it does not know.
func hider(url string, cfg *pgxpool.Config) *strings.Replacer {
	_, afterPassword, _ := strings.Cut(url, "password")
	var pairs []string
	for name := range cfg.ConnConfig.RuntimeParams {
		if strings.Contains(afterPassword, name) {
			pairs = append(pairs, `"`+name+`"`, "after the password", ": "+name, " after the password")
		}
	}
	return strings.NewReplacer(pairs...)
}
