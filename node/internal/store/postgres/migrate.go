package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// Versions of the tables. Nodes of two releases share a database during a rolling upgrade, and a
// program refuses tables of a later version. So tables are always made in version 1, and only a
// store.Upgrade migrates them. The writer appends one once the cluster has agreed on the feature
// level.
const (
	version1 = 1
	version2 = 2 // from raftfsm.RevisionFeatureLevel on
	// version3 begins with the first store.Command or message with HasProps, from
	// raftfsm.FilterFeatureLevel on. So a cluster without MQTT has no table for it.
	version3 = 3
	// version4 begins with the first store.Decisions. Only the values in the table of the MQTT state differ.
	version4 = 4
	// version5 begins with the first op of store.Format6, and adds the table of attributes.
	version5 = 5
	// version6 begins with the first op of store.Format7, and adds the indexes of long lists.
	version6 = 6

	version = version6 // the newest
)

// migrations has the statements that lead to each version. What a released list makes never
// changes. "alter table" locks readers out until the commit, so it follows everything slow.
var migrations = map[int][]string{
	version2: {createTimelines, removalTables, usageTables, countUsage, addTimeline, senderTimes},
	version3: {mqttStateTable},
	version5: {attributeTable},
	version6: {listTables},
}

// migrationWait bounds a migration, which may read all changes.
const migrationWait = time.Hour

// checkVersion refuses tables that this program cannot know.
func checkVersion(found int) error {
	if found <= version {
		return nil
	}
	return unfit("the tables in the database have version %d, and this program reads up to %d: %v", found, version, wire.ErrNewer)
}

// versionFor returns the version to which ops must first bring the tables, or 0. The caller holds
// s.writing.
func (s *Store) versionFor(ops []store.Op) (needed int) {
	for i := range ops {
		switch {
		case store.FormatOf(ops[i:i+1]) >= store.Format7 && !s.hasTerms:
			return version6
		case store.FormatOf(ops[i:i+1]) >= store.Format6 && !s.hasAttributes:
			needed = version5
		case store.FormatOf(ops[i:i+1]) >= store.Format5 && !s.hasDecisions:
			needed = max(needed, version4)
		case store.FormatOf(ops[i:i+1]) >= store.Format4 && !s.hasMQTTState:
			needed = max(needed, version3)
		case ops[i].Kind == store.Upgrade:
			needed = max(needed, version2)
		}
	}
	return needed
}

// migrateLocked brings the tables to a version, in one transaction. The caller holds s.writing.
func (s *Store) migrateLocked(version int) error {
	// Most Upgrades find nothing to do. They must not get the time of a migration.
	var found int
	writeTimeout := s.writeTimeout
	err := s.writeLocked(s.ctx, s.term, func(ctx context.Context, conn *pgxpool.Conn) (err error) {
		if found, _, err = readProgress(ctx, conn); err == nil {
			_, err = conn.Exec(ctx, "rollback")
		}
		return err
	})
	if err != nil {
		return err
	}
	s.writeTimeout = writeTimeout // a quick read says nothing about the time that a commit takes
	if found >= version {
		return nil
	}
	err = s.useLongLocked(s.ctx, migrationWait, func(ctx context.Context, conn *pgxpool.Conn) error {
		return s.migrate(ctx, conn, version)
	})
	s.recordMigration(version, err)
	return err
}

// recordMigration records how a migration ended, see Failure. Messages are stored without version 2,
// too, so a refusal of that is no failure.
func (s *Store) recordMigration(version int, err error) {
	f, failed := errors.AsType[*store.Failure](err)
	if s.ctx.Err() == nil && (!failed || f.Unreachable || version > version2) {
		s.health.wrote(err)
	}
}

// rehearse runs the migrations without counting the messages. The caller must roll back.
func rehearse(ctx context.Context, conn *pgxpool.Conn) error {
	if _, err := conn.Exec(ctx, begin+"; set local statement_timeout = 2000"); err != nil {
		return err
	}
	var found int
	if err := conn.QueryRow(ctx, "select version from imroute.progress for update").Scan(&found); err != nil {
		return err
	}
	for next := found + 1; next <= version; next++ {
		for _, statement := range migrations[next] {
			if statement == countUsage {
				continue
			}
			if _, err := conn.Exec(ctx, statement); err != nil {
				return fmt.Errorf("the migration to version %d would fail: %w", next, err)
			}
		}
	}
	return nil
}

func (s *Store) migrate(ctx context.Context, conn *pgxpool.Conn, version int) error {
	if _, err := conn.Exec(ctx, begin+"; set local statement_timeout = 0"); err != nil {
		return err
	}
	var found int
	var term uint64
	if err := conn.QueryRow(ctx, "select version, term from imroute.progress for update").Scan(&found, &term); err != nil {
		return err
	}
	if term > s.term {
		return store.ErrNotWriter
	}
	for next := found + 1; next <= version; next++ {
		for _, statement := range migrations[next] {
			if _, err := conn.Exec(ctx, statement); err != nil {
				return fmt.Errorf("bring the tables to version %d, for which the user must own them: %w", next, err)
			}
		}
		if _, err := conn.Exec(ctx, "update imroute.progress set version = $1", next); err != nil {
			return err
		}
	}
	_, err := conn.Exec(ctx, "commit")
	if err == nil && found < version {
		s.log.Info("upgraded the tables for stored conversations", "from", found, "to", version)
	}
	return err
}
