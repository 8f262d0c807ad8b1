package server

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/testdata/kit/wait"
)

// TestEveryChangeIsAudited: each route that changes something gives one line with action, caller and
// result. Queries give none.
func TestEveryChangeIsAudited(t *testing.T) {
	var log logBuffer
	b := &stub{}
	s := start(t, b, func(c *config) { c.Logger = log.logger() })
	for i := range s.routes {
		rt := &s.routes[i]
		if rt.action == "" && rt.method != http.MethodGet && rt.path != "/v1/presence" && !strings.HasPrefix(rt.path, "/debug/") {
			t.Errorf("%s changes something and is not audited", rt.endpoint)
		}
		if rt.stream != nil {
			continue // it writes its own line, which TestAuditLines checks
		}
		before := len(log.lines(t, "audit"))
		query, body := sampleRequest(rt)
		raw(t, s, rt.method, samplePath(rt)+query, body)
		switch got := log.lines(t, "audit")[before:]; {
		case rt.action == "" && len(got) == 0:
		case len(got) != 1 || got[0]["action"] != rt.action || got[0]["result"] != "ok":
			t.Errorf("%s: %v", rt.endpoint, got)
		}
	}
	b.fail(admin.Errorf(admin.StatusConflict, "last member"))
	raw(t, s, "POST", "/v1/nodes/n1/leave", "")
	raw(t, s, "POST", "/v1/nodes/n1/drain", `{"x":1}`)
	lines := log.lines(t, "audit")
	if got := lines[len(lines)-2]; got["result"] != "conflict" || got["err"] != "last member" {
		t.Errorf("%v", got)
	}
	if got := lines[len(lines)-1]; got["result"] != "bad_request" {
		t.Errorf("%v", got)
	}
}

// TestAuditLines: a line has the arguments of its change, and no secret.
func TestAuditLines(t *testing.T) {
	var log logBuffer
	b := withService(t)
	c := dial(t, start(t, b, func(c *config) { c.Logger = log.logger() }).Addr())
	ctx := t.Context()
	alice := wire.ClientID{ID: "alice"}
	toBob := admin.ConversationRef{User: "alice", Kind: wire.ToUser, With: "bob"}

	b.connect(alice)
	b.connect(wire.ClientID{Tenant: "acme", ID: "ann"}, "a/b")
	_, unlogged := pair(t, b)
	must := checker{t}
	seq := must.get(unlogged.Send(ctx, admin.SendRequest{From: "alice", Kind: "user", To: "bob", Payload: new(""), Open: true})).Seq
	for _, topic := range []string{"a/b", "a/c", "a/d"} {
		must.get(unlogged.Publish(ctx, admin.PublishRequest{Tenant: "acme", Topic: topic, Payload: new("on"), Retain: true}))
	}
	stopTrace := func(admin.TraceStep) error { return io.EOF }

	// The calls set these. A pointer in want stands for the value after the call.
	var (
		joinToken  admin.JoinToken
		loginToken admin.ClientToken
		key        admin.APIKey
		published  admin.PublishResult
		backup     bytes.Buffer
		backupSize float64
	)
	calls := []struct {
		do   func() error
		want map[string]any
	}{
		{func() error { _, err := c.Drain(ctx, "n1", true); return err }, map[string]any{"action": "node.drain", "node": "n1", "cancel": true}},
		{func() error { _, err := c.Leave(ctx, "n9"); return err }, map[string]any{"action": "node.leave", "node": "n9", "result": "not_found"}},
		{func() error { _, err := c.Promote(ctx, "n1"); return err }, map[string]any{"action": "node.promote"}},
		{func() error { _, err := c.Demote(ctx, "n1"); return err }, map[string]any{"action": "node.demote", "result": "conflict"}},
		{func() error { return c.Remove(ctx, "n9", true) }, map[string]any{"result": "not_found", "action": "node.remove", "force": true}},
		{func() error {
			_, err := c.ChangeSettings(ctx, admin.SettingsChange{TargetVoters: new(uint32(5))})
			return err
		}, map[string]any{"action": "cluster.settings", "target_voters": 5.0}},
		{func() (err error) { joinToken, err = c.CreateToken(ctx, admin.JoinTokenRequest{}); return err }, map[string]any{"action": "token.create", "token_id": &joinToken.ID}},
		{func() error { return c.RevokeToken(ctx, joinToken.ID) }, map[string]any{"action": "token.revoke", "token_id": &joinToken.ID}},
		{func() error { _, err := c.TransferLeadership(ctx, "n2"); return err }, map[string]any{"action": "raft.transfer", "to": "n2", "result": "not_found"}},
		{func() error { _, err := c.VerifyTables(ctx); return err }, map[string]any{"action": "raft.verify"}},
		{func() error { _, err := c.CheckRoutes(ctx, true); return err }, map[string]any{"action": "route.check", "fix": true}},
		{func() error { return c.Rotate(ctx, "admin-token") }, map[string]any{"action": "cluster.rotate", "secret": "admin-token"}},
		{func() error { _, err := c.RaiseFeatureLevel(ctx); return err }, map[string]any{"action": "cluster.upgrade"}},
		{func() error { _, err := c.TakeSnapshot(ctx); return err }, map[string]any{"action": "raft.snapshot"}},
		{func() error { _, err := c.Kick(ctx, alice, "why"); return err }, map[string]any{"action": "route.kick", "client": "alice", "reason": "why"}},
		{func() error { _, err := c.Ban(ctx, alice, time.Hour, "why"); return err }, map[string]any{"action": "client.ban", "client": "alice", "reason": "why", "ttl_seconds": 3600.0}},
		{func() error { return c.Block(ctx, alice, "bob") }, map[string]any{"action": "user.block", "user": "alice", "with": "bob"}},
		{func() error { return c.Unblock(ctx, alice, "bob") }, map[string]any{"action": "user.unblock", "user": "alice", "with": "bob"}},
		{func() error { _, err := c.SetGroup(ctx, "g", admin.GroupChange{Access: "members"}); return err }, map[string]any{"action": "group.set", "group": "g", "access": "members"}},
		{func() error { return c.SetMuted(ctx, "", "g", "bob", true) }, map[string]any{"action": "group.mute", "group": "g", "user": "bob"}},
		{func() error { return c.SetMuted(ctx, "", "g", "bob", false) }, map[string]any{"action": "group.unmute", "group": "g", "user": "bob"}},
		{func() error { return c.SetWriter(ctx, "", "g", "bob", true) }, map[string]any{"action": "group.add-writer", "group": "g", "user": "bob"}},
		{func() error { return c.SetWriter(ctx, "", "g", "bob", false) }, map[string]any{"action": "group.remove-writer", "group": "g", "user": "bob"}},
		{func() error { return c.DeleteMQTTSession(ctx, alice) }, map[string]any{"action": "mqtt.delete-session", "result": "not_found", "client": "alice"}},
		{func() error { return c.DeleteRetained(ctx, "acme", "a/b") }, map[string]any{"action": "mqtt.delete-retained", "topic": "a/b", "tenant": "acme"}},
		{func() error {
			_, err := c.DeleteRetainedMatching(ctx, "acme", "a/#")
			return err
		}, map[string]any{"action": "mqtt.delete-retained", "filter": "a/#", "deleted": 2.0}},
		{func() (err error) {
			published, err = c.Publish(ctx, admin.PublishRequest{Topic: "a/b", Payload: new("SECRET-5")})
			return err
		}, map[string]any{"action": "mqtt.publish", "topic": "a/b", "outcome": &published.Result}},
		{func() error { return c.Unban(ctx, alice) }, map[string]any{"action": "client.unban", "client": "alice"}},
		{func() error { _, err := c.CloseGroup(ctx, "acme", "a/b", "why"); return err }, map[string]any{"action": "group.close", "group": "a/b", "tenant": "acme", "reason": "why"}},
		{func() error {
			_, err := c.Send(ctx, admin.SendRequest{From: "ops", To: "bob", Payload: new("SECRET-3")})
			return err
		}, map[string]any{"action": "message.send", "from": "ops", "to": "bob", "outcome": "offline"}},
		{func() error {
			_, err := c.SendMany(ctx, admin.SendManyRequest{From: "ops", To: []string{"bob", "eve"}, Payload: new("SECRET-4")})
			return err
		}, map[string]any{"action": "message.send-many", "from": "ops", "recipients": 2.0}},
		{func() error { _, err := c.Rebalance(ctx, 7); return err }, map[string]any{"action": "cluster.rebalance", "rate": 7.0}},
		{func() error { _, err := c.Rebalance(ctx, 0); return err }, map[string]any{"action": "cluster.rebalance", "rate": 50.0}},
		{func() (err error) {
			key, err = c.CreateAPIKey(ctx, admin.APIKeyRequest{Name: "shop", Scopes: []string{"send"}})
			return err
		}, map[string]any{"action": "api-key.create", "name": "shop", "key_id": &key.ID}},
		{func() error { _, err := c.RevokeAPIKey(ctx, key.ID); return err }, map[string]any{"action": "api-key.revoke", "key_id": &key.ID}},
		{func() error { return c.AddMember(ctx, "lobby", alice) }, map[string]any{"action": "group.add", "group": "lobby", "user": "alice"}},
		{func() error { return c.RemoveMember(ctx, "lobby", alice) }, map[string]any{"action": "group.remove", "group": "lobby", "user": "alice"}},
		{func() error { return c.DeleteGroup(ctx, "acme", "lobby") }, map[string]any{"action": "group.delete", "group": "lobby", "tenant": "acme"}},
		{func() error { return c.Append(ctx, toBob, seq, admin.Piece{End: true}) }, map[string]any{"action": "message.append", "user": "alice", "seq": fmt.Sprint(seq)}},
		{func() error { return c.Edit(ctx, toBob, seq, nil) }, map[string]any{"action": "message.edit", "user": "alice", "with": "bob", "seq": fmt.Sprint(seq)}},
		{func() error { return c.React(ctx, toBob, seq, "+1") }, map[string]any{"action": "message.react", "user": "alice", "seq": fmt.Sprint(seq)}},
		{func() error { return c.Unreact(ctx, toBob, seq, "+1") }, map[string]any{"action": "message.unreact", "user": "alice", "seq": fmt.Sprint(seq)}},
		{func() error { return c.SetPreferences(ctx, toBob, admin.PreferenceChange{Muted: new(true)}) }, map[string]any{"action": "user.prefer", "user": "alice"}},
		{func() error { _, err := c.Import(ctx, anImport); return err }, map[string]any{"action": "history.import"}},
		{func() error { return c.MarkRead(ctx, toBob, seq) }, map[string]any{"action": "message.read", "user": "alice", "kind": "user", "with": "bob", "seq": fmt.Sprint(seq)}},
		{func() error { return c.Recall(ctx, toBob, seq) }, map[string]any{"action": "message.recall", "user": "alice", "kind": "user", "with": "bob", "seq": fmt.Sprint(seq)}},
		{func() error { _, err := c.ForgetUser(ctx, alice); return err }, map[string]any{"action": "history.delete", "user": "alice"}},
		{func() error { _, err := c.Restart(ctx, "n2"); return err }, map[string]any{"action": "node.restart", "node": "n2", "result": "not_found"}},
		{func() error { return c.AcknowledgeStoreLoss(ctx) }, map[string]any{"action": "store.acknowledge_loss"}},
		{func() error { _, err := c.VerifyStore(ctx); return err }, map[string]any{"action": "store.verify", "agree": true}},
		{func() error {
			r, _, err := c.Backup(ctx)
			if err != nil {
				return err
			}
			_, err = io.Copy(&backup, r)
			backupSize = float64(backup.Len())
			return errors.Join(err, r.Close())
		}, map[string]any{"action": "cluster.backup", "bytes": &backupSize}},
		{func() error { return c.Restore(ctx, bytes.NewReader(backup.Bytes()), int64(backup.Len()), true) }, map[string]any{"action": "cluster.restore", "replace": true}},
		{func() error { return c.ExportUser(ctx, alice, io.Discard) }, map[string]any{"action": "user.export", "user": "alice"}},
		{func() error { return c.SetStoreRule(ctx, admin.StoreRule{Group: "lobby", Count: 7}) }, map[string]any{"action": "store.rule", "group": "lobby", "count": 7.0}},
		{func() error { return c.RemoveStoreRule(ctx, "acme", "") }, map[string]any{"action": "store.rule-remove", "tenant": "acme"}},
		{func() error { return c.SetStoreQuota(ctx, "acme", 7) }, map[string]any{"action": "store.quota", "tenant": "acme", "max_bytes": "7"}},
		{func() error { return c.RemoveStoreQuota(ctx, "acme") }, map[string]any{"action": "store.quota-remove", "tenant": "acme"}},
		{func() error { return c.SetGroupDefault(ctx, "*", "members") }, map[string]any{"action": "group.default", "tenant": "*", "access": "members"}},
		{func() (err error) { loginToken, err = c.ClientToken(ctx, alice, 0, auth.Lists{}); return err }, map[string]any{"action": "client-token.create", "client": "alice"}},
		{func() error { _ = c.Trace(ctx, admin.TraceQuery{Client: alice}, stopTrace); return nil }, map[string]any{"action": "trace", "client": "alice"}},
	}
	for i, call := range calls {
		err := call.do()
		wait.Until(t, fmt.Sprint("a line about ", call.want["action"]), func() bool { return len(log.lines(t, "audit")) > i })
		lines := log.lines(t, "audit")
		if len(lines) != i+1 {
			t.Fatalf("%v: %d audit lines, want %d", call.want["action"], len(lines), i+1)
		}
		got := lines[i]
		for k, v := range call.want {
			if want := reflect.Indirect(reflect.ValueOf(v)).Interface(); got[k] != want {
				t.Errorf("%v: %s is %v, want %v", call.want["action"], k, got[k], want)
			}
		}
		if got["result"] != cmp.Or(call.want["result"], any("ok")) || !strings.HasPrefix(fmt.Sprint(got["remote"]), "127.0.0.1:") {
			t.Errorf("%v: %v", got, err)
		}
	}
	log.mu.Lock()
	defer log.mu.Unlock()
	for _, secret := range []string{"SECRET", joinToken.Token, loginToken.Token, key.Key} {
		if strings.Contains(log.b.String(), secret) {
			t.Errorf("the secret %q was logged", secret)
		}
	}
}
