package server

import (
	"encoding/json"
	"strings"
	"testing"

	"imroute/node/admin"
)

// TestBadInput: each wrong request is refused with the name of the wrong part, and never reaches
// the service.
func TestBadInput(t *testing.T) {
	s := start(t, withoutService(), func(c *config) { c.MaxPayload = 64 })
	long := strings.Repeat("x", 300)
	for _, tt := range []struct {
		method, path, body string
		code               int
		want               string // in the message or the hint
	}{
		// The cluster's own names.
		{"DELETE", "/v1/users/api/history", ``, 400, `"api" is no user: back ends send`},
		{"DELETE", "/v1/users/api/history?tenant=acme", ``, 400, `"api" is no user`},
		{"DELETE", "/v1/users/node:all/history", ``, 400, `"node:all" is no user: Go programs send`},
		{"DELETE", "/v1/users/kind:room-/history", ``, 400, `is no user: servers announce a kind`},
		{"DELETE", "/v1/users/$webhook/history", ``, 400, `is no user`},
		{"GET", "/v1/users/api/export", ``, 400, `"api" is no user`},
		{"GET", "/v1/users/guest:shop-1/export", ``, 400, `is no user`},
		{"PUT", "/v1/bans/api", `{}`, 400, `"api" is no user`},
		{"PUT", "/v1/bans/node:n1", `{}`, 400, `is no user`},
		{"PUT", "/v1/bans/kind:room-%2F1", `{}`, 400, `"kind:room-" is no user`},
		{"GET", "/v1/users/(deleted)/conversations", ``, 400, `is no user: it stands for all deleted users`},
		{"PUT", "/v1/groups/lobby/members/(deleted)", ``, 400, `is no user`},

		// Messages.
		{"POST", "/v1/messages", ``, 400, `field "to" is missing`},
		{"POST", "/v1/messages", `{}`, 400, `field "to" is missing`},
		{"POST", "/v1/messages", `{"to":""}`, 400, `field "to" is missing`},
		{"POST", "/v1/messages", `{"to":"a*","payload":""}`, 400, `field "to": client id: '*' is not allowed`},
		{"POST", "/v1/messages", `{"to":"a/b/c","payload":""}`, 400, `field "to": client id "a/b/c"`},
		{"POST", "/v1/messages", `{"to":"` + long + `","payload":""}`, 400, `field "to": client id is 300 bytes long`},
		{"POST", "/v1/messages", `{"to":"a\n","payload":""}`, 400, `control characters`},
		{"POST", "/v1/messages", `{"to":"a","from":"/","payload":""}`, 400, `field "from"`},
		{"POST", "/v1/messages", `{"to":"a","tenant":"x:y","payload":""}`, 400, `the tenant "x:y" is not valid: must not contain`},
		{"POST", "/v1/messages", `{"kind":"user","to":"a","tenant":"x*","payload":""}`, 400, `the tenant "x*" is not valid: '*'`},
		{"POST", "/v1/messages/many", `{"to":["a"],"tenant":"x:y","payload":""}`, 400, `the tenant "x:y" is not valid: must not contain`},
		{"GET", "/v1/presence/count?tenant=x:y", ``, 400, `the tenant "x:y" is not valid: must not contain`},
		{"POST", "/v1/messages", `{"to":"a"}`, 400, `field "payload" is missing`},
		{"POST", "/v1/messages", `{"to":"a","payload":null}`, 400, `field "payload" is missing`},
		{"POST", "/v1/messages", `{"to":"a","payload":"x","payload_b64":"eA=="}`, 400, `both given`},
		{"POST", "/v1/messages", `{"to":"a","payload_b64":"eA"}`, 400, `field "payload_b64" is not valid base64`},
		{"POST", "/v1/messages", `{"to":"a","payload_b64":"e-_="}`, 400, `standard alphabet`},
		{"POST", "/v1/messages", `{"to":"a","payload":"` + strings.Repeat("x", 65) + `"}`, 413, `the payload has 65 bytes: at most 64`},
		{"POST", "/v1/messages", `{"to":"a","payload":"` + strings.Repeat("x", 1_700_000) + `"}`, 413, `the body is larger than 1599920 bytes`},
		{"PUT", "/v1/store/rules", ``, 400, `the body is empty`},
		{"PUT", "/v1/store/rules", " null\n", 400, `the body is empty`},
		{"POST", "/v1/messages", `{"to":"a","payload":"","ack":"all"}`, 400, `field "ack" is "all": want none, owner or client`},
		{"POST", "/v1/messages", `{"to":"a","payload":"","timeout_ms":60001}`, 400, `field "timeout_ms" is 60001: at most 60000`},
		{"POST", "/v1/messages", `{"to":"a","payload":"","timeout_ms":-1}`, 400, `field "timeout_ms": want a whole number from 0 to 4294967295, not -1`},
		{"POST", "/v1/messages", `{"to":"a","payload":"","timeout_ms":5000000000}`, 400, `want a whole number from 0 to 4294967295, not 5000000000`},
		{"POST", "/v1/messages", `{"to":"a","payload":"","timeout_ms":1.5}`, 400, `field "timeout_ms"`},
		{"POST", "/v1/messages", `{"to":"a","payload":"","timeout_ms":"5"}`, 400, `field "timeout_ms": want a whole number from 0 to 4294967295, not text`},
		{"POST", "/v1/import", `{"messages":[{"time":"2024-05-01 12:00:00"}]}`, 400, `field "messages/0/time": want a time, such as "2024-05-01T12:00:00Z", with its zone, not "2024-05-01 12:00:00"`},
		{"POST", "/v1/import", `{"messages":[{"time":1714564800}]}`, 400, `field "messages/0/time": want a time, such as "2024-05-01T12:00:00Z"`},
		{"POST", "/v1/import", `{"messages":[{"time":"\ud800"}]}`, 400, `not valid Unicode`},
		{"POST", "/v1/messages", `{"to":7,"payload":""}`, 400, `field "to": `},
		{"POST", "/v1/messages", `{"to":"a","payload":"","id":"7"}`, 400, `field "id" is "7": want sixteen hex digits`},
		{"POST", "/v1/messages", `{"to":"a","payload":"","id":"0000000000000000.1"}`, 400, `field "id"`},
		{"POST", "/v1/messages", `{"to":"a","payload":"","id":"00000000000000ff.0"}`, 400, `field "id"`},
		{"POST", "/v1/messages", `{"kind":"club","to":"a","payload":""}`, 400, `want client, group`},
		{"POST", "/v1/messages", `{"kind":"group","to":"a*","payload":""}`, 400, `field "to": `},
		{"POST", "/v1/messages", `{"kind":"all","to":"a","payload":""}`, 400, `field "to": `},
		{"POST", "/v1/messages", `{"kind":"group","payload":""}`, 400, `name the group`},
		{"GET", "/v1/groups?limit=0", ``, 400, `limit`},
		{"GET", "/v1/groups/a*/members", ``, 400, `group:`},
		{"PUT", "/v1/groups/a/members/bob%2Fphone", ``, 400, `conversations belong to users: "bob"`},
		{"GET", "/v1/users/bob/conversations?since=x", ``, 400, `parameter "since" is "x": want a number`},
		{"GET", "/v1/users/bob/conversations/club/x", ``, 400, `want user or group`},
		{"GET", "/v1/users/bob/conversations/user/a%2Fb", ``, 400, `names a device`},
		{"GET", "/v1/users/bob/conversations/user/a?before=2&after=1", ``, 400, `both given`},
		{"DELETE", "/v1/users/bob/conversations/user/a/first", ``, 400, `want its number, such as 412`},
		{"POST", "/v1/groups/a%2Fb/close", `{"reason":1}`, 400, `reason`},
		{"POST", "/v1/messages", `{"to":"a","payolad":""}`, 400, `field "payolad" is not known here`},
		{"POST", "/v1/messages", `{"to":"a","payolad":""}`, 400, `known are from, tenant, kind, to, payload`},
		{"POST", "/v1/messages", `["a"]`, 400, `the body is a list: want an object`},
		{"POST", "/v1/messages", `"a"`, 400, `the body is text`},
		{"POST", "/v1/messages", `{"to":"a"`, 400, `not valid JSON: unexpected EOF`},
		{"POST", "/v1/messages", `{"to":"a",}`, 400, `not valid JSON: invalid character`},
		{"POST", "/v1/messages", `{"to":"a","payload":""} {}`, 400, `after top-level value`},
		{"POST", "/v1/messages", `{"to":"a","payload":""}]`, 400, `after top-level value`},
		{"POST", "/v1/messages", "{\"to\":\"a\",\"payload\":\"\xff\"}", 400, `payload_b64`},
		// Names are exact and occur once. Texts arrive unchanged. No error mentions Go types.
		{"POST", "/v1/messages", `{"To":"a","payload":""}`, 400, `field "To" is not known here`},
		{"POST", "/v1/messages", `{"to":"a","PAYLOAD":""}`, 400, `field "PAYLOAD" is not known here`},
		{"POST", "/v1/messages", `{"to":"a","to":"b","payload":""}`, 400, `field "to" is given twice`},
		{"POST", "/v1/messages", `{"to":"a","\u0074o":"b","payload":""}`, 400, `field "to" is given twice`},
		{"POST", "/v1/messages", `{"to":"a","payload":"\ud800"}`, 400, `invalid surrogate pair`},
		{"POST", "/v1/messages", `{"to":"a\udc00","payload":""}`, 400, `within "/to"`},
		{"POST", "/v1/messages", `{"to":"a","payload":"\ud83d\u0041"}`, 400, `within "/payload"`},
		{"POST", "/v1/messages", `{"to":"a","payload":"\\\ud83d"}`, 400, `within "/payload"`},
		{"POST", "/v1/messages", `{"to":"a","\ud800":1}`, 400, `invalid surrogate pair`},
		{"POST", "/v1/messages", `{"to":[1],"payload":""}`, 400, `field "to": want text, not a list`},
		{"POST", "/v1/messages", `{"to":{"x":1},"payload":""}`, 400, `field "to": want text, not an object`},
		{"POST", "/v1/messages", `{"to":"a","payload":"","refs":[{"seq":3}]}`, 400, `field "refs/0/seq": want a whole number in quotes`},
		{"POST", "/v1/messages", `{"to":"a","payload":"","refs":[{"kind":3}]}`, 400, `field "refs/0/kind": want a name`},
		{"POST", "/v1/messages/many", `{"to":"a","payload":""}`, 400, `field "to": want a list of texts, not text`},
		{"POST", "/v1/messages/many", `{"to":["a",1],"payload":""}`, 400, `field "to/1": want text, not a number`},
		{"POST", "/v1/presence", `{"Clients":["a"]}`, 400, `known are tenant, clients`},
		{"POST", "/v1/client-tokens", `{"client":"a","send":"x"}`, 400, `field "send": want a list of texts, not text`},
		{"PUT", "/v1/cluster/settings", `{"target_voters":3,"target_voters":5}`, 400, `given twice`},
		{"GET", "/v1/routes/a", `null {}`, 400, `after top-level value`},
		{"POST", "/v1/messages", `{"to":"a","payload":"","key":""}`, 400, `field "key" is empty`},
		{"POST", "/v1/messages", `{"to":"a","payload":"","keep":true,"key":""}`, 400, `field "key" is empty`},
		{"POST", "/v1/messages?to=a", `{}`, 400, `parameter "to" is not known here`},
		{"POST", "/v1/messages", `{"to":"a","payload":"","id":"7"}`, 400, `out_of_order`},
		// Routes.
		{"GET", "/v1/route", ``, 400, `parameter "client" is missing`},
		{"GET", "/v1/route?client=a*", ``, 400, `parameter "client": client id: '*'`},
		{"GET", "/v1/routes/a?client=b", ``, 400, `parameter "client" is not known here`},
		{"GET", "/v1/presence", ``, 400, `parameter "client" is missing`},
		{"GET", "/v1/routes/a*", ``, 400, `'*' is not allowed`},
		{"GET", "/v1/routes/a%00", ``, 400, `control characters`},
		{"GET", "/v1/routes/%ff", ``, 400, `UTF-8`},
		{"GET", "/v1/routes/" + long, ``, 400, `300 bytes long`},
		{"GET", "/v1/routes/a?consistency=strong", ``, 400, `parameter "consistency" is "strong": want linearizable or local`},
		{"GET", "/v1/routes/a?all_nodes=yes", ``, 400, `parameter "all_nodes" is "yes": want true or false`},
		{"GET", "/v1/routes/a?tenat=x", ``, 400, `parameter "tenat" is not known here`},
		{"GET", "/v1/routes/a?tenat=x", ``, 400, `known are tenant, consistency, all_nodes`},
		{"GET", "/v1/routes/a?tenant=x&tenant=y", ``, 400, `given twice`},
		{"GET", "/v1/routes/a?%zz", ``, 400, `the query cannot be read`},
		{"GET", "/v1/routes/a", `{"x":1}`, 400, `field "x" is not known here`},
		{"GET", "/v1/routes?limit=0", ``, 400, `parameter "limit" is "0": want a number from 1 to 1000`},
		{"GET", "/v1/routes?limit=1001", ``, 400, `parameter "limit"`},
		{"GET", "/v1/routes?limit=", ``, 400, `parameter "limit"`},
		{"GET", "/v1/routes?prefix=" + long, ``, 400, `parameter "prefix" has 300 bytes`},
		{"GET", "/v1/routes/watch?client=a&prefix=b", ``, 400, `both given`},
		{"GET", "/v1/routes/watch?client=a*", ``, 400, `parameter "client"`},
		{"GET", "/v1/routes/watch?follow=1", ``, 400, `parameter "follow"`},
		{"POST", "/v1/routes/a/kick", `{"reason":"` + strings.Repeat("r", 1025) + `"}`, 400, `field "reason" has 1025 bytes`},
		{"POST", "/v1/routes/a/kick", `{"reason":1}`, 400, `field "reason"`},
		{"GET", "/v1/routes/user/device", ``, 404, `%2F`},
		// The cluster.
		{"PUT", "/v1/cluster/settings", `{}`, 400, `nothing to change`},
		{"PUT", "/v1/cluster/settings", `{"duplicate_login":"ignore"}`, 400, `field "duplicate_login" is "ignore": want replace or reject`},
		{"PUT", "/v1/cluster/settings", `{"one_per_class":"yes"}`, 400, `one_per_class`},
		{"PUT", "/v1/cluster/settings", `{"target_voters":2}`, 400, `field "target_voters" is 2: want 1, 3, 5 or 7`},
		{"PUT", "/v1/cluster/settings", `{"targetvoters":3}`, 400, `known are duplicate_login, one_per_class, target_voters`},
		{"POST", "/v1/tokens", `{"ttl_seconds":4000000000}`, 400, `field "ttl_seconds": 4000000000 is too long`},
		{"POST", "/v1/tokens", `{"ttl":60}`, 400, `known are ttl_seconds`},
		{"POST", "/v1/client-tokens", `{}`, 400, `field "client" is missing`},
		{"POST", "/v1/client-tokens", `{"client":"*"}`, 400, `field "client"`},
		{"POST", "/v1/client-tokens", `{"client":"a","ttl_seconds":4000000000}`, 400, `field "ttl_seconds"`},
		{"POST", "/v1/nodes/n1/drain", `{"cancel":"yes"}`, 400, `field "cancel": want true or false, not text`},
		{"POST", "/v1/nodes/n1/leave", `{"now":true}`, 400, `no fields are known here`},
		{"DELETE", "/v1/nodes/n1?force=please", ``, 400, `parameter "force"`},
		{"POST", "/v1/api-keys", `{"scopes":[]}`, 400, `no scope is given`},
		{"POST", "/v1/api-keys", `{"scopes":["root"]}`, 400, `scope "root" is not known`},
		{"POST", "/v1/api-keys", `{"scopes":["admin"],"tenant":"acme"}`, 400, `cannot be bound to a tenant`},
		{"POST", "/v1/api-keys", `{"scopes":["send","metrics"],"tenant":"acme"}`, 400, `the scope metrics is for the whole cluster`},
		{"POST", "/v1/api-keys", `{"scopes":["send"],"ttl_seconds":4000000000}`, 400, `ttl_seconds`},
		{"POST", "/v1/cluster/rebalance", `{"rate":100001}`, 400, `rate`},
		// Clients.
		{"GET", "/v1/assign", ``, 400, `"client" is missing`},
		{"GET", "/v1/assign?client=a*", ``, 400, `client`},
		{"GET", "/v1/assign?client=a&transport=udp", ``, 400, `want tcp or ws`},
		{"POST", "/v1/presence", `{}`, 400, `names 0 clients`},
		{"POST", "/v1/presence", `{"clients":["a","a"]}`, 400, `twice`},
		{"POST", "/v1/presence", `{"clients":[""]}`, 400, `clients`},
		{"POST", "/v1/messages/many", `{"to":[],"payload":"x"}`, 400, `names 0 clients`},
		{"POST", "/v1/messages/many", `{"to":["a"]}`, 400, `"payload" is missing`},
		// Groups.
		{"PUT", "/v1/groups/g", `{}`, 400, `access`},
		{"PUT", "/v1/groups/g", `{"access":"private"}`, 400, `members`},
		{"PUT", "/v1/groups/g?tenant=acme", `{"access":"open"}`, 400, `in the JSON body`},
		{"PUT", "/v1/group-defaults?tenant=acme", `{"access":"open"}`, 400, `in the JSON body`},
		{"PUT", "/v1/groups/g/muted/bob", `{"tenant":"acme"}`, 400, `the query takes tenant`},
		{"PUT", "/v1/groups/a*", `{"access":"open"}`, 400, `group`},
		{"PUT", "/v1/groups/g/muted/bob%2Fphone", ``, 400, `device`},
		{"PUT", "/v1/group-defaults", `{"access":"members"}`, 400, `tenant`},
		{"PUT", "/v1/group-defaults", `{"tenant":"*"}`, 400, `access`},
		// A missing field of a quota must not pass for "every tenant" or "no limit".
		{"PUT", "/v1/store/quotas", `{"max_bytes":"1"}`, 400, `tenant is missing`},
		{"PUT", "/v1/store/quotas", `{"tenant":"acme"}`, 400, `max_bytes is missing`},
		{"PUT", "/v1/store/quotas", `{"tenant":"a/b","max_bytes":"1"}`, 400, `tenant`},
		{"PUT", "/v1/store/quotas", `{"tenant":"a","max_bytes":"-1"}`, 400, `max_bytes`},
		{"PUT", "/v1/store/quotas?tenant=acme", `{}`, 400, `in the JSON body`},
		{"DELETE", "/v1/store/quotas", ``, 400, `tenant is missing`},
		// Paths and methods.
		{"GET", "/console", ``, 404, `no endpoint /console`},
		{"GET", "/v1", ``, 404, `no endpoint`},
		{"GET", "/v1/nodes/", ``, 404, `no endpoint`},
		{"GET", "/v1/nodes//drain", ``, 404, `no endpoint`},
		{"GET", "/v1/node", ``, 404, `no endpoint`},
		{"POST", "/v1/nodes", ``, 405, `use GET`},
		{"PATCH", "/v1/nodes/n1", ``, 405, `use DELETE or GET`},
		{"GET", "/v1/messages", ``, 405, `use POST`},
		{"GET", "/debug/pprof/profile?seconds=9999", ``, 400, `parameter "seconds"`},
		{"GET", "/debug/pprof/profile?seconds=NaN", ``, 400, `parameter "seconds"`},
	} {
		code, body, _ := raw(t, s, tt.method, tt.path, tt.body)
		var e admin.ErrorBody
		if err := json.Unmarshal([]byte(body), &e); err != nil {
			t.Errorf("%s %s %.80s: %d, not an error of ours: %s", tt.method, tt.path, tt.body, code, body)
			continue
		}
		if code != tt.code || !strings.Contains(e.Error.Message+"\n"+e.Error.Hint, tt.want) {
			t.Errorf("%s %.80s %.80s:\n got %d %q %q\nwant %d %q", tt.method, tt.path, tt.body, code, e.Error.Message, e.Error.Hint, tt.code, tt.want)
		}
	}
}

func TestNoKeyIsNoEmptyKey(t *testing.T) {
	s, _ := pair(t, withService(t))
	for _, body := range []string{`{"to":"key","payload":"key"}`, `{"to":"a","payload":{"key":""}}`, `{"to":"a","payload":"","key":null}`} {
		if code, out, _ := raw(t, s, "POST", "/v1/messages", body); code != 200 {
			t.Errorf("%s: %d %s", body, code, out)
		}
	}
}
