package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"

	"imroute/node/internal/store"
)

// While a long transaction such as pg_dump runs, the server keeps every version of each row. A look-up with "="
// visits all of them, the oldest first, and so does "on conflict". Some rows change with every message, and
// would make each batch slower than the one before.
//
// An index sorts equal keys by their place in the table, and a table that cannot reuse space grows at its end.
// So the statements here read the index backwards, stop at the first visible version, and update that by its
// ctid. The order only saves time: the result is the same wherever the row is.

// progressRow follows the columns of a query for the row of progress.
const progressRow = " from imroute.progress order by version desc limit 1"

// isProgressRow is the condition for its update. The transaction must have locked the row.
const isProgressRow = " where ctid = (select ctid" + progressRow + ")"

// keyed is a table whose rows change often.
type keyed struct {
	name string
	key  []string // the columns of its primary key
}

var (
	conversationRows   = keyed{"conversation", []string{"name"}}
	memberRows         = keyed{"member", []string{"who", "conversation"}}
	senderRows         = keyed{"sender", []string{"sender"}}
	usageRows          = keyed{"usage", []string{"tenant"}}
	mqttStateTableRows = keyed{"ledger", []string{"key"}}
	attributeRows      = keyed{"note", []string{"conversation", "key"}}
	listRows           = keyed{"list", []string{"who"}}
	listEntryRows      = keyed{"list_entry", []string{"conversation", "who"}}
)

// find returns a subquery for the row whose key has some values, with its ctid as the column tuple.
func (t keyed) find(values ...string) string {
	var where strings.Builder
	last := len(t.key) - 1
	for i, column := range t.key[:last] {
		fmt.Fprintf(&where, "one.%s = %s and ", column, values[i])
	}
	// With "=", the planner would ignore the order.
	return fmt.Sprintf("(select ctid as tuple, * from imroute.%s as one where %sone.%[3]s between %[4]s and %[4]s order by one.%[3]s desc limit 1)",
		t.name, where.String(), t.key[last], values[last])
}

// upsert returns a statement that writes the rows of a query, which has the named columns. See upsertParts.
func (t keyed) upsert(rows, columns, set string) string {
	return "with " + t.upsertParts(rows, columns, set) + " select"
}

// upsertParts is upsert as a part of a "with" clause. set is the assignments for a row t that exists, from the
// row excluded. The transaction must have locked the row of progress.
func (t keyed) upsertParts(rows, columns, set string) string {
	var values []string
	for _, column := range t.key {
		values = append(values, "given."+column)
	}
	return fmt.Sprintf(`%[1]s_given as materialized (
		select given.*, (select tuple from %[2]s as found) from (%[3]s) as given (%[4]s)
	), %[1]s_updated as (
		update imroute.%[1]s as t set %[5]s from %[1]s_given as excluded where t.ctid = excluded.tuple
	), %[1]s_inserted as (
		insert into imroute.%[1]s as t (%[4]s) select %[4]s from %[1]s_given where tuple is null
		on conflict (%[6]s) do update set %[5]s
	)`, t.name, t.find(values...), rows, columns, set, strings.Join(t.key, ", "))
}

// replacing returns the assignments that overwrite some columns in an upsert.
func replacing(columns string) string {
	return fmt.Sprintf("(%s) = row (excluded.%s)", columns, strings.ReplaceAll(columns, ", ", ", excluded."))
}

// addUsage is upsertParts for a query of tenants, and the bytes and messages that they gain.
func addUsage(gains string) string {
	return usageRows.upsertParts(gains, "tenant, bytes, messages", "bytes = t.bytes + excluded.bytes, messages = t.messages + excluded.messages")
}

// counter replaces firstCounter, and counts the same. So nodes of any release can share the tables, and they
// keep their version. The server keeps the plans of a function, so they must not depend on the table's size.
// A statement that has not locked the row of progress may miss a row that has just changed, and then takes the
// slow way.
var counter = `create or replace function imroute.count_usage() returns trigger language plpgsql
set enable_seqscan = off set enable_bitmapscan = off as $$
declare
	sums record;
begin
	if tg_op <> 'INSERT' then
		for sums in select ` + tenantOf + ` as tenant, sum(size) as bytes, count(*) as messages from old_rows where kind = 1 group by 1 loop
			update imroute.usage set bytes = bytes - sums.bytes, messages = messages - sums.messages
			where ctid = (select tuple from ` + usageRows.find("sums.tenant") + ` as newest);
			if not found then
				update imroute.usage set bytes = bytes - sums.bytes, messages = messages - sums.messages where tenant = sums.tenant;
			end if;
		end loop;
	end if;
	if tg_op <> 'DELETE' then
		for sums in select ` + tenantOf + ` as tenant, sum(size) as bytes, count(*) as messages from new_rows where kind = 1 group by 1 loop
			update imroute.usage set bytes = bytes + sums.bytes, messages = messages + sums.messages
			where ctid = (select tuple from ` + usageRows.find("sums.tenant") + ` as newest);
			if not found then
				insert into imroute.usage as u (tenant, bytes, messages) values (sums.tenant, sums.bytes, sums.messages)
				on conflict (tenant) do update set bytes = u.bytes + excluded.bytes, messages = u.messages + excluded.messages;
			end if;
		end loop;
	end if;
	return null;
end $$`

// replaceCounterLocked installs counter, once in each term. Messages are stored without it too, so a refusal is
// only logged. The caller holds s.writing.
func (s *Store) replaceCounterLocked() error {
	err := s.useLocked(s.ctx, s.writeTimeout, func(ctx context.Context, conn *pgxpool.Conn) error {
		var outdated bool
		err := conn.QueryRow(ctx, "select exists (select 1 from pg_proc where oid = to_regprocedure('imroute.count_usage()') and prosrc = $1)",
			firstCounter).Scan(&outdated)
		if err == nil && outdated { // the commit need not wait for a standby, because the next writer looks again
			_, err = conn.Exec(ctx, "begin read write; set local synchronous_commit = off; set local lock_timeout = 1000;"+counter+"; commit")
		}
		if err != nil && !conn.Conn().IsClosed() {
			_, _ = conn.Exec(ctx, "rollback") // otherwise the connection ends, and the transaction with it
		}
		return err
	})
	if f := store.FailureOf(err); f != nil && f.Unreachable {
		s.health.wrote(err)
		return err
	}
	if s.triedCounter = true; err != nil {
		s.log.Warn("the function imroute.count_usage cannot be replaced, so a long transaction such as pg_dump slows down writes",
			"hint", "run as an administrator: alter function imroute.count_usage owner to USER; grant create on schema imroute to USER", "err", err)
	}
	return nil
}
