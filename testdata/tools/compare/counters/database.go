package main

import (
	"context"
	"fmt"
	"imroute/node"
	"imroute/node/client"

	"github.com/jackc/pgx/v5/pgxpool"
)

// The instances start together, so they take turns.
const tables = `select pg_advisory_xact_lock(1);
	create table if not exists counters (id text primary key, epoch bigint not null, n bigint not null default 0);
	create table if not exists applied (message text primary key, at timestamptz not null default now())`

const (
	claim = `insert into counters values ($1, $2)
		on conflict (id) do update set epoch = $2 where counters.epoch <= $2`
	addOne = `with held as (select from counters where id = $1 and epoch = $2 for update),
		fresh as (insert into applied select $3 from held on conflict do nothing returning 1)
		update counters set n = n + (select count(*) from fresh) where id = $1 and epoch = $2 returning n`
)

// inDatabase returns the Kind.Open of the recipe.
func inDatabase(ctx context.Context, url string) (func(context.Context, *node.Held) (node.Handler, error), error) {
	db, err := pgxpool.New(ctx, url)
	if err != nil {
		return nil, err
	}
	_, err = db.Exec(ctx, tables)
	return func(ctx context.Context, h *node.Held) (node.Handler, error) {
		id, epoch := h.ID().ID, int64(h.Epoch())
		_, err := db.Exec(ctx, claim, id, epoch)
		return node.Handler{Message: func(m node.Message) {
			var n int64
			if err := db.QueryRow(m.Context(), addOne, id, epoch, m.ID.String()).Scan(&n); err != nil {
				m.ReplyFault(&client.Fault{Code: 500, Text: err.Error()})
				return
			}
			m.Reply(fmt.Append(nil, n))
		}}, err
	}, err
}
