package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"imroute/node/history"
)

// version is that of the tables. A program refuses those of a later version.
const version = 1

// oldest is the first supported version of PostgreSQL.
const oldest = 15

// isGroup is true for the conversations of groups: see conversation.
const isGroup = "conversation ~ '^[^/]*:'"

// Names of conversations and users have their bytes' order, whatever the order of the database is.
// So an update of the system's locales does no harm to an index.
const schema = `
create schema if not exists imroute;
create table if not exists imroute.progress (
	version     int primary key,
	term        bigint not null default 0,   -- of the writer
	last        bigint not null default 0,   -- the last change
	pushed      bigint not null default 0,   -- the webhook has heard of everything up to here
	generation  int    not null default 0
);
create table if not exists imroute.change (
	at           bigint primary key,
	conversation text collate "C" not null,  -- tenant/user/user, or tenant:group
	place        bigint not null,            -- the last message of the conversation then; 0: a mark or a member
	kind         smallint not null,          -- 1 message, 2 recall, 3 read mark, 4 join, 5 leave
	author       text not null,
	seq          bigint not null,
	sender       bigint not null,
	id           bigint not null,
	time         timestamptz not null,
	gone         boolean not null default false,
	refs         jsonb,
	payload      bytea,
	size         int generated always as (100 + coalesce(octet_length(payload), 0)) stored
);
create index if not exists change_place on imroute.change (conversation, place, at) include (kind, author, size, gone);
create index if not exists change_left on imroute.change (split_part(author, '/', 1), at) where kind = 5;
create index if not exists change_author on imroute.change (split_part(author, '/', 1), conversation) where kind = 1 and ` + isGroup + `;
create index if not exists change_sender on imroute.change (sender, id) where kind = 1;
create table if not exists imroute.conversation (
	name text collate "C" primary key,
	seq  bigint not null,                    -- the last message
	at   bigint not null                     -- the last message or recall
);
create table if not exists imroute.member (
	who          text collate "C" not null,  -- tenant/user
	conversation text collate "C" not null,
	joined       bigint not null,            -- nothing up to this message is for the user
	read         bigint not null,
	seen         bigint not null,            -- the other user of a direct conversation has read up to here
	changed      bigint not null,
	primary key (who, conversation)
);
create index if not exists member_conversation on imroute.member (conversation);
create table if not exists imroute.sender (
	sender bigint primary key,
	id     bigint not null                   -- the highest
);
create table if not exists imroute.rule (
	scope text collate "C" primary key,
	rules bytea not null
);
insert into imroute.progress (version) select 1 where not exists (select 1 from imroute.progress);
`

// prepare checks the database, makes the tables if there are none, and reads the last change.
func (s *Store) prepare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, writeWait)
	defer cancel()
	c, err := s.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer c.Release()
	if v := c.Conn().PgConn().ParameterStatus("server_version"); tooOld(v) {
		return fmt.Errorf("the database is PostgreSQL %s: stored conversations need version %d or later", v, oldest)
	}
	if e := c.Conn().PgConn().ParameterStatus("server_encoding"); e != "UTF8" {
		return fmt.Errorf("the encoding is %s: create the database with the encoding UTF8", e)
	}
	for try := 0; ; try++ {
		var found int
		var last history.At
		err := c.QueryRow(ctx, "select version, last from imroute.progress").Scan(&found, &last)
		var pg *pgconn.PgError
		// No table, no schema.
		missing := errors.As(err, &pg) && (pg.Code == "42P01" || pg.Code == "3F000")
		switch {
		case err == nil && found > version:
			return fmt.Errorf("the tables in the database have version %d, and this program knows %d: install a later imroute on this node", found, version)
		case err == nil:
			s.reached(last, nil, false)
			return nil
		case !missing:
			return err
		}
		if _, err := c.Exec(ctx, schema); err == nil {
			s.log.Info("made the tables for stored conversations")
		} else if try == 2 { // before that, another node may have been making them
			return fmt.Errorf("make the tables: %w", err)
		}
	}
}

// tooOld judges only PostgreSQL itself. Databases that speak its protocol count differently.
func tooOld(v string) bool {
	digits, _, _ := strings.Cut(v, ".")
	major, err := strconv.Atoi(digits)
	// YugabyteDB and CockroachDB claim to be older versions of PostgreSQL.
	return err == nil && major < oldest && !strings.Contains(v, "-YB-") && v != "13.0.0"
}

// advice says what to do about an error code of PostgreSQL, or a class of them.
var advice = map[string]string{
	"25006": "this server is read-only: name the primary server in the address",
	"28":    "check the user and password in its address, and pg_hba.conf of the server",
	"3D000": "create the database, or correct its name in the address",
	"42501": "let the user make a schema: grant create on database NAME to USER",
	"53":    "the server lacks connections, memory or disk space",
}

// explain says what to do about an error of the database.
func explain(err error) error {
	if err == nil || errors.Is(err, history.ErrNotWriter) {
		return err
	}
	do := ""
	if connect := new(pgconn.ConnectError); errors.As(err, &connect) {
		do = "; check the host and port in its address, and that it runs"
	}
	if pg := new(pgconn.PgError); errors.As(err, &pg) && len(pg.Code) == 5 {
		do = ""
		if text := cmp.Or(advice[pg.Code], advice[pg.Code[:2]]); text != "" {
			do = "; " + text
		}
	}
	return fmt.Errorf("the database for stored conversations: %w%s", err, do)
}
