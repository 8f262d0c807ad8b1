package postgres

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"imroute/mesh/wire"
	"imroute/node/internal/base/recent"
	"imroute/node/internal/store"
)

// A restore may leave rows under a store.Placeholder. Any node renames them before the first op or query that
// brings the missing name, so no other statement knows of placeholders.

// resolved has the users and tenants that are known to have no placeholders left. A tenant has no ID.
type resolved struct {
	mu    sync.Mutex
	names recent.Map[wire.ClientID, bool]
}

func newResolved() *resolved {
	return &resolved{names: recent.Map[wire.ClientID, bool]{Limit: 1 << 16}}
}

// missing returns those of some users and of their tenants that are not resolved.
func (r *resolved) missing(users []wire.ClientID) map[wire.ClientID]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	missing := map[wire.ClientID]bool{}
	for _, user := range users {
		for _, name := range [...]wire.ClientID{user, {Tenant: user.Tenant}} {
			if _, known := r.names.Get(name); !known && name != (wire.ClientID{}) {
				missing[name] = true
			}
		}
	}
	return missing
}

func (r *resolved) add(names map[wire.ClientID]bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name := range names {
		r.names.Put(name, true)
	}
}

// resolveOps renames the placeholders that ops may concern.
func (s *Store) resolveOps(ops []store.Op) error {
	done := s.resolved.Load()
	if done == nil {
		return nil
	}
	ops = store.WithParts(ops)
	users := make([]wire.ClientID, len(ops))
	for i := range ops {
		users[i] = wire.ClientID{Tenant: ops[i].Tenant, ID: store.UserOf(ops[i].From)}
		if ops[i].Scheduling != nil {
			users = append(users, store.ScheduleRow(&ops[i]).ID)
		} else if (store.ConcernsIDRows(ops[i].Kind) || ops[i].Queueing != nil) && ops[i].To.Kind == wire.ToClient {
			users = append(users, wire.ClientID{Tenant: ops[i].Tenant, ID: ops[i].To.Name})
		}
	}
	return s.resolve(s.ctx, done, users)
}

// resolve renames the placeholders of some users and their tenants.
func (s *Store) resolve(ctx context.Context, done *resolved, users []wire.ClientID) error {
	missing := done.missing(users)
	if len(missing) == 0 {
		return nil
	}
	return s.inspect(ctx, func(ctx context.Context, conn *pgxpool.Conn) error {
		r := &renaming{}
		for name := range missing {
			if name.ID != "" {
				r.addUser(name)
			} else if err := r.addTenant(ctx, conn, name.Tenant); err != nil {
				return err
			}
		}
		err := r.run(ctx, conn)
		if err == nil {
			done.add(missing)
		}
		return err
	})
}

// renaming lists namespaces with a placeholder, and the real name of each.
type renaming struct {
	from, to      []string
	conversations bool // some of them are
}

func (r *renaming) addUser(user wire.ClientID) {
	namespace := store.PlaceholderUser(store.HashOfUser(user.Tenant, user.ID))
	r.from, r.to = append(r.from, who(namespace.Tenant, namespace.User)), append(r.to, who(user.Tenant, user.ID))
}

// addTenant tries the hash of each conversation with a placeholder. A tenant with usage has none: either the
// backup had its name, or an op has brought it since.
func (r *renaming) addTenant(ctx context.Context, conn *pgxpool.Conn, tenant string) error {
	// ForEachRow returns the error.
	rows, _ := conn.Query(ctx, `select name from imroute.conversation
		where name > '*' and name < '+' and not exists (select 1 from imroute.usage where tenant = $1)`, tenant)
	var name string
	_, err := pgx.ForEachRow(rows, []any{&name}, func() error {
		if o := opOf(name); o.Tenant == store.Placeholder(store.HashOfConversation(tenant, o.From, o.To)) {
			r.from, r.to = append(r.from, name), append(r.to, conversation(tenant, o.From, o.To))
			r.conversations = true
		}
		return nil
	})
	return err
}

// run is one transaction. If another node renames the same rows, it waits for that one.
func (r *renaming) run(ctx context.Context, conn *pgxpool.Conn) error {
	statements := renameUsers
	if r.conversations {
		statements = slices.Concat(renameConversations, renameUsers)
	}
	q := &pgx.Batch{}
	q.Queue(byIndex)
	q.Queue(byKey)
	for _, statement := range statements {
		q.Queue(statement, r.from, r.to)
	}
	return conn.SendBatch(ctx, q).Close()
}

const renamed = " from unnest($1::text[], $2::text[]) as r (was, becomes) "

// rename replaces the names $1 by $2 in a column. sameKey compares the rest of the primary key of the rows t
// and other. The key can be taken only after a failover that has lost an earlier renaming.
func rename(table, column, sameKey string) string {
	return fmt.Sprintf(`update imroute.%[1]s t set %[2]s = becomes`+renamed+`where t.%[2]s = was
		and not exists (select 1 from imroute.%[1]s other where other.%[2]s = becomes and %[3]s)`, table, column, sameKey)
}

// realMember is the member t, with the tenant of the conversation's real name.
const realMember = "split_part(split_part(becomes, '/', 1), ':', 1) || '/' || split_part(t.who, '/', 2)"

var (
	renameUsers = []string{
		rename("note", "conversation", "other.key = t.key"),
		rename("span", "who", "other.conversation = t.conversation and other.joined = t.joined"),
	}
	renameConversations = []string{
		rename("conversation", "name", "true"),
		rename("deletion", "conversation", "true"),
		`update imroute.member t set conversation = becomes, who = ` + realMember + renamed + `where t.conversation = was
			and not exists (select 1 from imroute.member where conversation = becomes and who = ` + realMember + `)`,
		// No index leads from a conversation to its spans, but their users have placeholders too.
		`update imroute.span set conversation = ($2::text[])[array_position($1::text[], conversation)]
			where who > '*' and who < '+' and conversation = any($1)`,
	}
)
