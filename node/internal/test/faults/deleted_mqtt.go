package faults

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"testing"

	"imroute/node/internal/mqtt/packet"
)

// This file is MQTT's part in a story of deletions. An archive is away while the texts are said and
// removed. Then it reads its queue, and the retained messages.

func (s *story) topic(name string) string { return s.group + "/" + name }

// withThing connects a client until use returns, and repeats that until it succeeds.
func (s *story) withThing(t *thing, use func(context.Context) error) (failures int) {
	return s.repeat(0, func(ctx context.Context, n *Node) error {
		defer t.drop()
		if _, err := t.connect(ctx, s.w.c, n); err != nil {
			return err
		}
		return use(ctx)
	})
}

func (s *story) subscribe(t *thing, filters ...string) error {
	if !t.subscribe(filters...) {
		return fmt.Errorf("no subscription to %q", filters)
	}
	return nil
}

// openArchive returns nil unless the cluster has MQTT clients, and deletes what they publish.
func (s *story) openArchive() *thing {
	if !s.w.o.MQTT {
		return nil
	}
	archive := persistentThing("archive-"+s.group, packet.V5)
	archive.deliver = func(*packet.Publish) {} // nothing is said yet
	s.withThing(archive, func(context.Context) error { return s.subscribe(archive, s.topic("#")) })
	return archive
}

// retain publishes a text as the retained message of a topic. It returns "" if an attempt is in doubt,
// because that may take effect at any time.
func (s *story) retain(from, name string) string {
	text, stored := unique(name+" of "+s.group), false
	t := &thing{hello: packet.Connect{Version: packet.V5, ClientID: from + "/thing", CleanStart: true}}
	attempts := 0
	t.answered = func(_ *packet.Publish, reason packet.Reason) { stored = !reason.Failed() }
	s.withThing(t, func(ctx context.Context) error {
		defer func() { t.flights = nil }()
		attempts++
		t.publish(packet.Publish{Topic: s.topic(name), Payload: []byte(text), QoS: 1, Retain: true})
		return t.serveUntil(ctx, &stored)
	})
	if attempts != 1 {
		return ""
	}
	return text
}

// readArchive notes what the archive gets until a last text, and ends its session.
func (s *story) readArchive(archive *thing) {
	s.retain("host", "last")
	call, done := s.w.c.history.now(), false
	archive.deliver = func(p *packet.Publish) {
		s.note(func() {
			s.e.Served = append(s.e.Served, servedText{string(p.Payload), "the MQTT session " + archive.hello.ClientID, call})
		})
		done = done || p.Topic == s.topic("last") && p.Retain // only the new subscription sets the flag
	}
	s.withThing(archive, func(ctx context.Context) error {
		if err := s.subscribe(archive, s.topic("+")); err != nil {
			return err
		}
		return archive.serveUntil(ctx, &done)
	})
	archive.hello.CleanStart, archive.hello.SessionExpiry = true, 0
	s.withThing(archive, func(context.Context) error { return nil })
}

// searchBackup notes the removed texts that a new backup has. The caller holds no lock.
func (w *Workload) searchBackup(t testing.TB) {
	t.Helper()
	var backup []byte
	call := w.c.history.now()
	attempt := 0
	w.c.Await(t, "a backup", recoverWait, func(context.Context) error {
		ctx, cancel := context.WithTimeout(w.ctx, recoverWait)
		defer cancel()
		attempt++
		r, _, err := w.c.Nodes[attempt%len(w.c.Nodes)].admin.Backup(ctx)
		if err != nil {
			return err
		}
		defer r.Close()
		backup, err = io.ReadAll(r)
		return err
	})
	w.deletions.mu.Lock()
	defer w.deletions.mu.Unlock()
	for _, e := range w.deletions.episodes {
		for text := range e.Removed {
			if bytes.Contains(backup, []byte(markOf(text))) {
				e.Served = append(e.Served, servedText{text, "a backup", call})
			}
		}
	}
}
