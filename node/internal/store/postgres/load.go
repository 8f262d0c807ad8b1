package postgres

import (
	"context"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
)

// loadedColumns has every table but progress and listTables, with the columns that a loader fills.
var loadedColumns = map[string]string{
	"change":       "at conversation place kind author seq sender id time gone refs payload",
	"conversation": "name seq at",
	"deletion":     "conversation seq at",
	"member":       "who conversation joined read seen changed",
	"span":         "who conversation joined until left_at cleared",
	"sender":       "sender id time",
	"rule":         "scope rules",
	"life":         "began ended cluster timeline",
	"ledger":       "key value",
	"note":         "conversation key value size at place",
	"usage":        "tenant bytes messages quota",
}

// A loader sends its rows once they take loadBytes of memory. Each counts as rowBytes beside its content.
const (
	loadBytes = 4 << 20
	rowBytes  = 512
)

// loader implements store.Loader within a transaction. flush must follow its last row.
type loader struct {
	ctx  context.Context
	conn *pgxpool.Conn
	now  time.Time

	table string
	rows  [][]any // for that table
	bytes int

	placeholders bool // some row has one
}

// add takes a row, of whose values size bytes are content.
func (l *loader) add(table string, size int, values ...any) error {
	if table != l.table || l.bytes >= loadBytes {
		if err := l.flush(); err != nil {
			return err
		}
	}
	l.table, l.rows, l.bytes = table, append(l.rows, values), l.bytes+rowBytes+size
	return nil
}

func (l *loader) flush() error {
	if len(l.rows) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(l.ctx, restoreStepTimeout)
	defer cancel()
	columns := strings.Fields(loadedColumns[l.table])
	_, err := l.conn.CopyFrom(ctx, pgx.Identifier{"imroute", l.table}, columns, pgx.CopyFromRows(l.rows))
	l.rows, l.bytes = nil, 0
	return err
}

func (l *loader) name(s store.Namespace) string {
	l.placeholders = l.placeholders || strings.HasPrefix(s.Tenant, store.PlaceholderPrefix)
	return store.KeyOfNamespace(s, conversation, who)
}

func (l *loader) Change(c *store.Change, place store.Seq) error {
	return l.add("change", store.Size(c),
		num(c.At), l.name(store.NamespaceOf(&c.Op)), num(place), int16(c.Kind), authorOf(c), num(c.Seq),
		int64(c.Sender), int64(c.ID), c.Time, c.Gone, c.Refs, c.Payload)
}

func (l *loader) Top(conv store.Namespace, top store.Top) error {
	return l.add("conversation", 0, l.name(conv), num(top.Seq), num(top.At))
}

func (l *loader) Deletion(conv store.Namespace, d store.Deletion) error {
	return l.add("deletion", 0, l.name(conv), num(d.Seq), num(d.At))
}

func (l *loader) Member(conv store.Namespace, m *store.Membership) error {
	user := who(conv.Tenant, conv.User)
	return l.add("member", 0, user, l.name(conv), num(m.Joined), num(m.Read), num(m.Seen), num(m.Changed))
}

func (l *loader) Span(user, group store.Namespace, s store.Span) error {
	return l.add("span", 0, l.name(user), l.name(group), num(s.Joined), num(s.Until), num(s.Left), num(s.Cleared))
}

func (l *loader) Sender(sender, id uint64, sent time.Time) error {
	if sent.IsZero() {
		sent = l.now
	}
	return l.add("sender", 0, int64(sender), int64(id), sent)
}

func (l *loader) Rule(scope string, rules []byte) error {
	return l.add("rule", len(rules), scope, rules)
}

func (l *loader) Timeline(timeline store.Timeline) error {
	return l.add("life", 0, num(timeline.From), num(timeline.After), 0, "")
}

func (l *loader) MQTTStateRow(r mqttstate.Row) error {
	if r.Value == nil { // that would be null
		r.Value = []byte{}
	}
	return l.add("ledger", len(r.Key)+len(r.Value), r.Key, r.Value)
}

func (l *loader) Attribute(namespace store.Namespace, n store.Attribute) error {
	return l.add("note", len(n.Key)+len(n.Value), l.name(namespace), n.Key, n.Value, n.Size, num(n.At), num(n.Place))
}

// Usage replaces what the triggers have counted, which lacks the attributes and the MQTT state.
func (l *loader) Usage(u store.Usage) error {
	if l.table != "usage" {
		if err := l.flush(); err != nil {
			return err
		}
		if err := l.clear("usage"); err != nil {
			return err
		}
	}
	return l.add("usage", 0, u.Tenant, u.Bytes, u.Messages, u.Quota)
}

// clear empties a table. Unlike truncate, it leaves the rows to readers until the commit. The owner's record and
// heartbeats are no part of a backup, and stay.
func (l *loader) clear(table string) error {
	statement := "delete from imroute." + table
	if table == "note" {
		statement += " where conversation <> 'owner'"
	}
	_, err := l.conn.Exec(l.ctx, statement)
	return err
}
