package embedded

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/mesh/wire"
	"imroute/node/internal/base/recent"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
)

// dump implements store.Dump.
type dump struct {
	ctx  context.Context
	stop context.CancelCauseFunc
	dir  string
	s    *State // has only fs, db and progress
	to   store.Loader

	// See dump_names.go.
	tenants    map[string]bool
	namespaces recent.Map[hash, store.Namespace]
}

// dumpedRows says how each kind of row reaches a store.Loader, and in which order. Those without a
// function are part of others, or are indexes that the Loader has in its own form.
var dumpedRows = []struct {
	kind byte
	copy func(d *dump, k, v []byte) error
}{
	{rowChange, (*dump).copyChange},
	{scratchNamespace, (*dump).copyTop},
	{rowMembership, (*dump).copyMember},
	{rowSpan, (*dump).copySpan},
	{rowDeletion, (*dump).copyDeletion},
	{rowSender, (*dump).copySender},
	{rowRules, (*dump).copyRule},
	{rowTimeline, (*dump).copyTimeline},
	{rowMQTTState, (*dump).copyMQTTStateRow},
	{rowAttribute, (*dump).copyAttribute},
	{rowUsage, (*dump).copyUsage},
	{kind: rowIndex},
	{kind: rowMember},
	{kind: rowWritten},
	{kind: rowOpenSpan},
	{kind: rowList},
	{kind: rowListEntry},
	{kind: rowRank},
	{kind: rowListGroup},
	{kind: rowRoom},
	{kind: rowIndexed},
	{kind: rowUpgraded},
	{kind: rowPartial},
	{kind: rowProgress},
	{kind: rowFormat},
}

// OpenDump implements store.OpenDump.
func OpenDump(ctx context.Context, dir string, backup io.Reader) (store.Dump, error) {
	d := &dump{dir: dir, s: &State{}, tenants: map[string]bool{"": true}}
	d.ctx, d.stop = context.WithCancelCause(ctx)
	d.namespaces.Limit = 1 << 15
	if err := unpackBackup(vfs.Default, dir, backup); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	if err := d.open(); err != nil {
		return nil, errors.Join(fmt.Errorf("the backup cannot be used: %w", err), d.Close())
	}
	return d, nil
}

// open does without OpenState, whose caches are for a store that serves.
func (d *dump) open() (err error) {
	cfg := StateConfig{Dir: d.dir, FS: vfs.Default, Log: slog.New(slog.DiscardHandler), Fatal: d.stop}
	if err := errors.Join(checkPebbleFormat(cfg.FS, d.dir), checkWritable(cfg.FS, d.dir)); err != nil {
		return err
	}
	d.s.fs = guard(cfg)
	o := quietOptions(cfg, d.s.fs)
	o.DisableAutomaticCompactions, o.ErrorIfNotExists, o.CacheSize = false, true, 2*cacheBytes
	o.EventListener.BackgroundError = d.stop
	o.MemTableStopWritesThreshold = math.MaxUint8 // a write must not wait for a flush that has failed
	if d.s.db, err = pebble.Open(d.dir, o); err != nil {
		return err
	}
	if d.s.progress, err = d.s.readProgress(); err != nil {
		return err
	}
	if err := d.each([]byte{rowIndex}, d.recordPlace); err != nil {
		return err
	}
	return d.findNames()
}

func (d *dump) Close() (err error) {
	d.stop(errClosing)
	if d.s.db != nil {
		d.s.fs.end(errClosing)
		err = d.s.db.Close()
	}
	return errors.Join(err, vfs.Default.RemoveAll(d.dir))
}

func (d *dump) Progress() store.DumpProgress {
	p := d.s.progress
	return store.DumpProgress{Last: p.last, Expired: p.first, Pushed: p.pushed, Generation: p.generation, Timeline: p.timeline}
}

func (d *dump) CopyTo(to store.Loader) error {
	d.to = to
	for _, rows := range dumpedRows {
		if rows.copy == nil {
			continue
		}
		err := d.each([]byte{rows.kind}, func(k, v []byte) error { return rows.copy(d, bytes.Clone(k), bytes.Clone(v)) })
		if err != nil {
			return err
		}
	}
	return nil
}

// each visits the rows whose keys have a prefix. A key and its value are valid until the next one.
func (d *dump) each(prefix []byte, visit func(k, v []byte) error) (err error) {
	for k, v := range d.s.rows(prefix, after(prefix), false, &err) {
		if d.ctx.Err() != nil {
			return context.Cause(d.ctx)
		}
		if err := visit(k, v); err != nil {
			return err
		}
	}
	return err
}

// recordPlace reverses a row of the index. A message has its place in its own row.
func (d *dump) recordPlace(k, v []byte) error {
	if bytes.HasPrefix(v, []byte{byte(store.Send)}) {
		return nil
	}
	return d.s.db.Set(key(scratchPlace, nil, number(k, 0)), numbers(number(k, 1)), pebble.NoSync)
}

func (d *dump) copyChange(k, v []byte) error {
	c := &store.Change{}
	err := store.DecodeChange(c, v)
	if c.At = store.At(number(k, 0)); err != nil || c.At <= d.s.first {
		return err
	}
	if c.Kind == store.Send {
		return d.to.Change(c, c.Seq)
	}
	place, err := d.s.get(key(scratchPlace, nil, uint64(c.At))) // no row counts as zeros
	if err != nil {
		return err
	}
	return d.to.Change(c, store.Seq(number(place, 0)))
}

// copyTop also lists a placeholder without messages, so that the Loader finds all of them in one place.
func (d *dump) copyTop(k, v []byte) error {
	var namespace store.Namespace
	if err := wire.Unmarshal(v, &namespace); err != nil || namespace.With.Name == "" {
		return err
	}
	top, err := d.s.findHead(hash(k[1:]))
	if err != nil || top.Seq == 0 && d.tenants[namespace.Tenant] {
		return err
	}
	return d.to.Top(namespace, top)
}

func (d *dump) copyMember(k, v []byte) error {
	conv, m, err := d.memberOf(k, v)
	if m == nil || err != nil {
		return err
	}
	return d.to.Member(conv, m)
}

func (d *dump) copySpan(k, v []byte) error {
	span, err := decodeSpan(k, v)
	if err != nil {
		return err
	}
	user, _, err := d.namespace(hash(k[1:]))
	if err != nil {
		return err
	}
	group, _, err := d.namespace(hash(k[17:]))
	if err != nil {
		return err
	}
	return d.to.Span(user, group, span)
}

func (d *dump) copyDeletion(k, v []byte) error {
	conv, _, err := d.namespace(hash(k[1:]))
	if err != nil {
		return err
	}
	return d.to.Deletion(conv, decodeDeletion(v))
}

func (d *dump) copySender(k, v []byte) error {
	var sent time.Time
	if ms := number(v, 2); ms != 0 {
		sent = time.UnixMilli(int64(ms))
	}
	return d.to.Sender(number(k, 0), number(v, 1), sent)
}

func (d *dump) copyAttribute(k, v []byte) error {
	attribute, err := decodeAttribute(k, v)
	if err != nil {
		return err
	}
	namespace, _, err := d.namespace(hash(k[1:]))
	if err != nil {
		return err
	}
	return d.to.Attribute(namespace, attribute)
}

func (d *dump) copyRule(k, v []byte) error     { return d.to.Rule(string(k[1:]), v) }
func (d *dump) copyTimeline(k, v []byte) error { return d.to.Timeline(decodeTimeline(k, v)) }
func (d *dump) copyUsage(k, v []byte) error    { return d.to.Usage(decodeUsage(string(k[1:]), v)) }

func (d *dump) copyMQTTStateRow(k, v []byte) error {
	return d.to.MQTTStateRow(mqttstate.Row{Key: k[1:], Value: v})
}
