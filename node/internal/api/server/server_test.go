package server

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/internal/api"
)

func TestPanicIsAnAnswer(t *testing.T) {
	var log logBuffer
	b := &fake{onCall: func(context.Context) error { panic("boom") }}
	s := start(t, b, func(c *config) { c.Logger = log.logger() })
	c := dial(t, s.Addr())
	var e *admin.Error
	if _, err := c.Drain(t.Context(), "n1", false); !errors.As(err, &e) || e.Status != admin.StatusInternal || strings.Contains(err.Error(), "boom") {
		t.Errorf("Drain = %v", err)
	}
	lines := log.lines(t, "admin handler panicked")
	if len(lines) != 1 || lines[0]["panic"] != "boom" || !strings.Contains(lines[0]["stack"].(string), "DrainNode") {
		t.Errorf("%v", lines)
	}
	if a := log.lines(t, "audit"); len(a) != 1 || a[0]["result"] != "internal" {
		t.Errorf("audit: %v", a)
	}
	b.mu.Lock()
	b.onCall = nil
	b.mu.Unlock()
	if _, err := c.Nodes(t.Context()); err != nil {
		t.Errorf("afterwards: %v", err)
	}
}

// TestAudit: each call that changes something gives one line with caller, action and result.
// Questions give none. No line contains a secret.
func TestAudit(t *testing.T) {
	var log logBuffer
	b := filled(&fake{})
	b.token.Token, b.ctoken.Token = "SECRET-1", "SECRET-2"
	s := start(t, b, func(c *config) { c.Logger = log.logger() })
	c := dial(t, s.Addr())
	ctx := t.Context()
	alice := wire.ClientID{ID: "alice"}
	toBob := admin.ConversationRef{User: "alice", Kind: wire.ToUser, With: "bob"}
	calls := []struct {
		do   func() error
		want map[string]any
	}{
		{func() error { _, err := c.Drain(ctx, "n1", true); return err }, map[string]any{"action": "node.drain", "node": "n1", "cancel": true}},
		{func() error { _, err := c.Leave(ctx, "n1"); return err }, map[string]any{"action": "node.leave", "node": "n1"}},
		{func() error { _, err := c.Promote(ctx, "n1"); return err }, map[string]any{"action": "node.promote"}},
		{func() error { _, err := c.Demote(ctx, "n1"); return err }, map[string]any{"action": "node.demote"}},
		{func() error { return c.Remove(ctx, "n1", true) }, map[string]any{"action": "node.remove", "force": true}},
		{func() error {
			_, err := c.ChangeSettings(ctx, admin.SettingsChange{TargetVoters: ptr(uint32(5))})
			return err
		}, map[string]any{"action": "cluster.settings", "target_voters": 5.0}},
		{func() error { _, err := c.CreateToken(ctx, admin.JoinTokenRequest{}); return err }, map[string]any{"action": "token.create", "token_id": b.token.ID}},
		{func() error { return c.RevokeToken(ctx, "t1") }, map[string]any{"action": "token.revoke", "token_id": "t1"}},
		{func() error { _, err := c.TransferLeadership(ctx, "n2"); return err }, map[string]any{"action": "raft.transfer", "to": "n2"}},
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
		{func() error { return c.SetGroupDefault(ctx, "*", "members") }, map[string]any{"action": "group.default", "tenant": "*", "access": "members"}},
		{func() error { return c.DeleteMQTTSession(ctx, alice) }, map[string]any{"action": "mqtt.delete-session", "client": "alice"}},
		{func() error { return c.DeleteRetained(ctx, "acme", "a/b") }, map[string]any{"action": "mqtt.delete-retained", "topic": "a/b", "tenant": "acme"}},
		{func() error {
			_, err := c.DeleteRetainedMatching(ctx, "acme", "a/#")
			return err
		}, map[string]any{"action": "mqtt.delete-retained", "filter": "a/#", "deleted": 2.0}},
		{func() error {
			_, err := c.Publish(ctx, admin.PublishRequest{Topic: "a/b", Payload: ptr("SECRET-5")})
			return err
		}, map[string]any{"action": "mqtt.publish", "topic": "a/b", "outcome": admin.PublishStored}},
		{func() error { return c.Unban(ctx, alice) }, map[string]any{"action": "client.unban", "client": "alice"}},
		{func() error { _, err := c.CloseGroup(ctx, "acme", "a/b", "why"); return err }, map[string]any{"action": "group.close", "group": "a/b", "tenant": "acme", "reason": "why"}},
		{func() error {
			_, err := c.Send(ctx, admin.SendRequest{From: "ops", To: "bob", Payload: ptr("SECRET-3")})
			return err
		}, map[string]any{"action": "message.send", "from": "ops", "to": "bob", "outcome": b.sent.Result}},
		{func() error {
			_, err := c.SendMany(ctx, admin.SendManyRequest{From: "ops", To: []string{"bob", "eve"}, Payload: ptr("SECRET-4")})
			return err
		}, map[string]any{"action": "message.send-many", "from": "ops", "recipients": 2.0}},
		{func() error { _, err := c.Rebalance(ctx, 7); return err }, map[string]any{"action": "cluster.rebalance", "rate": 7.0}},
		{func() error {
			_, err := c.CreateAPIKey(ctx, admin.APIKeyRequest{Name: "shop", Scopes: []string{"send"}})
			return err
		}, map[string]any{"action": "api-key.create", "name": "shop", "key_id": b.key.ID}},
		{func() error { _, err := c.RevokeAPIKey(ctx, "k1"); return err }, map[string]any{"action": "api-key.revoke", "key_id": "k1"}},
		{func() error { return c.AddMember(ctx, "lobby", alice) }, map[string]any{"action": "group.add", "group": "lobby", "user": "alice"}},
		{func() error { return c.RemoveMember(ctx, "lobby", alice) }, map[string]any{"action": "group.remove", "group": "lobby", "user": "alice"}},
		{func() error { return c.DeleteGroup(ctx, "acme", "lobby") }, map[string]any{"action": "group.delete", "group": "lobby", "tenant": "acme"}},
		{func() error { return c.Recall(ctx, toBob, 7) }, map[string]any{"action": "message.recall", "user": "alice", "kind": "user", "with": "bob", "seq": "7"}},
		{func() error { return c.Edit(ctx, toBob, 7, nil) }, map[string]any{"action": "message.edit", "user": "alice", "with": "bob", "seq": "7"}},
		{func() error { return c.React(ctx, toBob, 7, "+1") }, map[string]any{"action": "message.react", "user": "alice", "seq": "7"}},
		{func() error { return c.Unreact(ctx, toBob, 7, "+1") }, map[string]any{"action": "message.unreact", "user": "alice", "seq": "7"}},
		{func() error { return c.SetPreferences(ctx, toBob, admin.PreferenceChange{Muted: new(true)}) }, map[string]any{"action": "user.prefer", "user": "alice"}},
		{func() error { _, err := c.Import(ctx, anImport); return err }, map[string]any{"action": "history.import"}},
		{func() error { return c.Append(ctx, toBob, 7, admin.Piece{}) }, map[string]any{"action": "message.append", "user": "alice", "seq": "7"}},
		{func() error { return c.MarkRead(ctx, toBob, 7) }, map[string]any{"action": "message.read", "user": "alice", "kind": "user", "with": "bob", "seq": "7"}},
		{func() error { _, err := c.ForgetUser(ctx, alice); return err }, map[string]any{"action": "history.delete", "user": "alice"}},
		{func() error { _, err := c.Restart(ctx, "n2"); return err }, map[string]any{"action": "node.restart", "node": "n2"}},
		{func() error { return c.AcknowledgeStoreLoss(ctx) }, map[string]any{"action": "store.acknowledge_loss"}},
		{func() error { _, err := c.VerifyStore(ctx); return err }, map[string]any{"action": "store.verify", "agree": true}},
		{func() error {
			r, _, err := c.Backup(ctx)
			if err != nil {
				return err
			}
			_, err = io.Copy(io.Discard, r)
			return errors.Join(err, r.Close())
		}, map[string]any{"action": "cluster.backup", "bytes": float64(len(testBackup))}},
		{func() error { return c.Restore(ctx, strings.NewReader("backup"), 6, true) }, map[string]any{"action": "cluster.restore", "replace": true}},
		{func() error { return c.SetStoreRule(ctx, admin.StoreRule{Group: "lobby", Count: 7}) }, map[string]any{"action": "store.rule", "group": "lobby", "count": 7.0}},
		{func() error { return c.RemoveStoreRule(ctx, "acme", "") }, map[string]any{"action": "store.rule-remove", "tenant": "acme"}},
		{func() error { return c.SetStoreQuota(ctx, "acme", 7) }, map[string]any{"action": "store.quota", "tenant": "acme", "max_bytes": "7"}},
		{func() error { return c.RemoveStoreQuota(ctx, "acme") }, map[string]any{"action": "store.quota-remove", "tenant": "acme"}},
		{func() error { _, err := c.ClientToken(ctx, alice, 0, auth.Lists{}); return err }, map[string]any{"action": "client-token.create", "client": "alice"}},
		{func() error { _ = c.Trace(ctx, admin.TraceQuery{Client: alice}, nil); return nil }, map[string]any{"action": "trace", "client": "alice"}},
	}
	for i, call := range calls {
		if err := call.do(); err != nil {
			t.Fatal(err)
		}
		lines := log.lines(t, "audit")
		if len(lines) != i+1 {
			t.Fatalf("%v: %d audit lines, want %d", call.want["action"], len(lines), i+1)
		}
		got := lines[i]
		for k, v := range call.want {
			if got[k] != v {
				t.Errorf("%v: %s is %v, want %v", call.want["action"], k, got[k], v)
			}
		}
		if got["result"] != "ok" || !strings.HasPrefix(fmt.Sprint(got["remote"]), "127.0.0.1:") {
			t.Errorf("%v", got)
		}
	}
	if n := 1; true { // DELETE /v1/mqtt/retained is tried in both of its forms
		for _, rt := range s.routes {
			if rt.action != "" && !endpoints[rt.method+" "+rt.path].chat {
				n++
			}
			if rt.action == "" && rt.method != http.MethodGet && rt.path != "/v1/presence" && !strings.HasPrefix(rt.path, "/debug/") {
				t.Errorf("%s %s changes something and is not audited", rt.method, rt.path)
			}
		}
		if n != len(calls) {
			t.Errorf("%d audited endpoints, %d tried", n, len(calls))
		}
	}
	before := len(log.lines(t, "audit"))
	if _, err := c.Nodes(ctx); err != nil || len(log.lines(t, "audit")) != before {
		t.Errorf("a question left an audit line, or failed: %v", err)
	}
	b.err = admin.Errorf(admin.StatusConflict, "last member")
	if _, err := c.Leave(ctx, "n1"); !admin.IsConflict(err) {
		t.Error(err)
	}
	if _, _, _ = raw(t, s, "POST", "/v1/nodes/n1/drain", `{"x":1}`); true {
		lines := log.lines(t, "audit")
		if got := lines[len(lines)-2]; got["result"] != "conflict" || got["err"] != "last member" {
			t.Errorf("%v", got)
		}
		if got := lines[len(lines)-1]; got["result"] != "bad_request" {
			t.Errorf("%v", got)
		}
	}
	log.mu.Lock()
	defer log.mu.Unlock()
	if strings.Contains(log.b.String(), "SECRET") {
		t.Error("a secret was logged")
	}
}

// TestTooManyCalls: above the limit, calls are refused at once. Health is still answered.
func TestTooManyCalls(t *testing.T) {
	entered, release := make(chan struct{}), make(chan struct{})
	b := &fake{onCall: func(context.Context) error { entered <- struct{}{}; <-release; return nil }}
	s := start(t, b, func(c *config) { c.MaxCalls = 1 })
	c := dial(t, s.Addr())
	done := make(chan error, 1)
	go func() { _, err := c.Nodes(context.Background()); done <- err }()
	<-entered
	code, body, h := raw(t, s, "GET", "/v1/nodes", "")
	if code != http.StatusTooManyRequests || h.Get("Retry-After") == "" || !strings.Contains(body, `"overloaded"`) {
		t.Errorf("%d %s", code, body)
	}
	if code, _, _ := raw(t, s, "GET", "/healthz", ""); code != 200 {
		t.Errorf("healthz: %d", code)
	}
	close(release)
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// TestCloseLetsCallsFinish: later calls are refused.
func TestCloseLetsCallsFinish(t *testing.T) {
	entered, release := make(chan struct{}), make(chan struct{})
	b := &fake{nodes: []admin.Node{{Name: "n1", ID: 1}}, onCall: func(context.Context) error { close(entered); <-release; return nil }}
	s, err := New(testConfig(b))
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(t.Context()); err != nil {
		t.Errorf("close before open: %v", err)
	}
	if s, err = newServer(s.cfg); err != nil {
		t.Fatal(err)
	}
	if err := s.Open(); err != nil {
		t.Fatal(err)
	}
	if err := s.Open(); err == nil {
		t.Error("opened twice")
	}
	addr := s.Addr()
	c := dial(t, addr)
	answered := make(chan error, 1)
	go func() {
		nodes, err := c.Nodes(context.Background())
		if err == nil && len(nodes) != 1 {
			err = fmt.Errorf("nodes: %v", nodes)
		}
		answered <- err
	}()
	<-entered
	closed := make(chan error, 1)
	go func() { closed <- s.Close(t.Context()) }()
	<-s.closing
	close(release)
	if err := <-answered; err != nil {
		t.Errorf("the in-flight call: %v", err)
	}
	if err := <-closed; err != nil {
		t.Errorf("close: %v", err)
	}
	if err := s.Close(t.Context()); err != nil {
		t.Errorf("close again: %v", err)
	}
	if _, err := c.Nodes(t.Context()); !admin.IsUnreachable(err) {
		t.Errorf("after close: %v", err)
	}
}

// TestCloseCutsOff: a call that does not end is cut off when Close's context ends.
func TestCloseCutsOff(t *testing.T) {
	entered := make(chan struct{})
	b := &fake{onCall: func(ctx context.Context) error { close(entered); <-ctx.Done(); return context.Cause(ctx) }}
	s, err := New(testConfig(b))
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Open(); err != nil {
		t.Fatal(err)
	}
	c := dial(t, s.Addr())
	answered := make(chan error, 1)
	go func() { _, err := c.Nodes(context.Background()); answered <- err }()
	<-entered
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Close(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("close: %v", err)
	}
	if err := <-answered; err == nil {
		t.Error("the call that was cut off succeeded")
	}
}

// TestBackendSeesTheCallerGo: the backend's context ends when the caller disconnects.
func TestBackendSeesTheCallerGo(t *testing.T) {
	entered, ended := make(chan struct{}), make(chan struct{})
	b := &fake{onCall: func(ctx context.Context) error { close(entered); <-ctx.Done(); close(ended); return ctx.Err() }}
	_, c := pair(t, b)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		_, err := c.ChangeSettings(ctx, admin.SettingsChange{TargetVoters: ptr(uint32(3))})
		done <- err
	}()
	<-entered
	cancel()
	select {
	case <-ended:
	case <-time.After(patience):
		t.Fatal("the backend's context did not end")
	}
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// TestSlowRequests: a head or a body that does not arrive ends the connection, so no goroutine
// waits for ever.
func TestSlowRequests(t *testing.T) {
	b := &fake{}
	s := start(t, b, func(c *config) { c.HeaderTimeout, c.IdleTimeout = 50*time.Millisecond, 50*time.Millisecond })
	for _, start := range []string{
		"GET /v1/nodes HTTP/1.1\r\nHost: x\r\nX-",
		"POST /v1/messages HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer " + testToken + "\r\nContent-Length: 100\r\n\r\n{\"to\":",
		// refused before the body is read
		"POST /v1/messages HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n",
		"GET /healthz HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n",
	} {
		conn, err := net.Dial("tcp", s.Addr())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Write([]byte(start)); err != nil {
			t.Fatal(err)
		}
		if err := conn.SetReadDeadline(time.Now().Add(patience)); err != nil {
			t.Fatal(err)
		}
		r := bufio.NewReader(conn)
		for err == nil {
			_, err = r.ReadByte()
		}
		var ne net.Error
		if errors.As(err, &ne) && ne.Timeout() {
			t.Errorf("%q: the connection stays open", start)
		}
		_ = conn.Close()
	}
	if b.count() != 0 {
		t.Error("half a request reached the backend")
	}
}

// TestIdleConnectionsGiveWay: a stranger who opens connections and says nothing locks nobody out.
// A call in flight keeps its connection.
func TestIdleConnectionsGiveWay(t *testing.T) {
	began, finish := make(chan struct{}), make(chan struct{})
	b := &fake{onCall: func(context.Context) error {
		close(began)
		<-finish
		return nil
	}}
	s := start(t, b, func(c *config) { c.MaxConns = 4 })
	called := make(chan error, 1)
	go func() {
		_, err := dial(t, s.Addr()).Nodes(t.Context())
		called <- err
	}()
	<-began
	var idle []net.Conn
	for range 20 {
		c, err := net.Dial("tcp", s.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		idle = append(idle, c)
	}
	if err := dial(t, s.Addr()).Healthy(t.Context()); err != nil {
		t.Errorf("a probe: %v", err)
	}
	_ = idle[0].SetReadDeadline(time.Now().Add(patience))
	if _, err := idle[0].Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the oldest idle connection stays open")
	}
	close(finish)
	if err := <-called; err != nil {
		t.Errorf("the call in flight: %v", err)
	}
}

// TestRoomForOperators: programs with API keys cannot take all slots for calls.
func TestRoomForOperators(t *testing.T) {
	began, finish := make(chan struct{}), make(chan struct{})
	b := &fake{onSend: func(context.Context, api.Message) (admin.SendResult, error) {
		close(began)
		<-finish
		return admin.SendResult{}, nil
	}}
	s := start(t, b, func(c *config) {
		c.MaxCalls = 1
		c.fake().checkKey = func(string) (api.Key, bool) { return api.Key{ID: "k", Scopes: wire.ScopeSend}, true }
	})
	program := func() int {
		code, _, _ := raw(t, s, "POST", "/v1/messages", `{"to":"bob","payload":"x"}`, "Authorization", "Bearer "+admin.KeyPrefix+"x")
		return code
	}
	first := make(chan int, 1)
	go func() { first <- program() }()
	<-began
	if code := program(); code != http.StatusTooManyRequests {
		t.Errorf("a second call of a program: %d", code)
	}
	if code, body, _ := raw(t, s, "GET", "/v1/nodes", ""); code != http.StatusOK {
		t.Errorf("an operator: %d %s", code, body)
	}
	close(finish)
	if code := <-first; code != http.StatusOK {
		t.Errorf("the first call: %d", code)
	}
}

// TestMessagesAreSummarised: a program that sends many messages does not fill the log.
func TestMessagesAreSummarised(t *testing.T) {
	var log logBuffer
	s := start(t, &fake{}, func(c *config) { c.Logger = log.logger() })
	c := dial(t, s.Addr())
	for range 20 {
		if _, err := c.Send(t.Context(), admin.SendRequest{To: "bob", Payload: ptr("x")}); err != nil {
			t.Fatal(err)
		}
		if code, _, _ := raw(t, s, "POST", "/v1/messages", "{}", "Authorization", "Bearer wrong"); code != http.StatusUnauthorized {
			t.Fatal(code)
		}
	}
	if n := len(log.lines(t, "audit")); n != 2 {
		t.Errorf("%d lines, want one for the messages and one for the refusals", n)
	}
	if n := s.Refused(); n != 20 {
		t.Errorf("%d refusals are counted, want 20", n)
	}
}

// TestNeedlessTokenIsQuiet: imctl asks for a token before each login. If the cluster needs none,
// the refusal is not logged as a problem. Other refusals of tokens are.
func TestNeedlessTokenIsQuiet(t *testing.T) {
	b := &fake{err: admin.Errorf(admin.StatusConflict, "clients need no token")}
	var log logBuffer
	c := dial(t, start(t, b, func(c *config) { c.Logger = log.logger() }).Addr())
	alice := wire.ClientID{ID: "alice"}
	if _, err := c.ClientToken(t.Context(), alice, 0, auth.Lists{}); !admin.IsConflict(err) {
		t.Error(err)
	}
	if a := log.lines(t, "audit"); len(a) != 0 {
		t.Errorf("audit: %v", a)
	}
	b.err = admin.Errorf(admin.StatusUnavailable, "no quorum")
	if _, err := c.ClientToken(t.Context(), alice, 0, auth.Lists{}); err == nil {
		t.Error("no error")
	}
	if a := log.lines(t, "audit"); len(a) != 1 || a[0]["level"] != "WARN" {
		t.Errorf("audit: %v", a)
	}
}

// TestEmptyScope: an unset variable in a script must not turn a group's rule into a wider one.
func TestEmptyScope(t *testing.T) {
	s := start(t, &fake{}, nil)
	for _, c := range []struct {
		method, query, body string
		want                int
	}{
		{"PUT", "", `{"group":"","count":1}`, 400},
		{"PUT", "", `{"tenant":"acme","group":null,"count":1}`, 400},
		{"PUT", "", `{"tenant":"","count":1}`, 400},
		{"DELETE", "?group=", "", 400},
		{"DELETE", "?tenant=", "", 400},
		{"PUT", "", `{"tenant":"","group":"news","count":1}`, 200},
		{"PUT", "", `{"count":1}`, 200},
		{"DELETE", "", "", 200},
	} {
		if status, _, _ := raw(t, s, c.method, "/v1/store/rules"+c.query, c.body); status != c.want {
			t.Errorf("%+v: status %d", c, status)
		}
	}
}
