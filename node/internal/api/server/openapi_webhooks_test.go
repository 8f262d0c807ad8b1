package server

import (
	"go/ast"
	"go/parser"
	"go/token"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/webhook"
)

// webhookSources have the comments that describe the bodies of webhooks.
var webhookSources = []string{"../../../auth/grants.go", "../../../webhook/event.go", "../../hooks/sender/events.go", "openapi_webhooks_test.go"}

// The names and comments of the following types appear in openapi.yaml. Some repeat a type that
// another package does not export, and TestOpenAPIWebhookFields compares them with it.
type (
	// WebhookEvents is a batch of events.
	webhookEvents struct {
		Events []webhookEvent `json:"events"`
	}
	// WebhookEvent is one thing that happened. Skip the kinds of events that you do not know.
	webhookEvent struct{ webhook.Event }

	// LoginHookRequest asks whether a client may log in, and what it may do.
	loginHookRequest struct {
		Login pendingLogin `json:"login"`
	}
	// PendingLogin describes a client that logs in. With a password, client is only the id that it asks
	// for, and tenant and user are empty.
	pendingLogin struct {
		webhook.Login
		UserName    string  `json:"username,omitempty"`     // of an MQTT client that logs in with a password
		Password    *string `json:"password,omitempty"`     // for the back end to check
		PasswordB64 []byte  `json:"password_b64,omitempty"` // in place of password, if that is not UTF-8
	}
	// LoginHookAnswer allows a login. A list that is left out leaves the decision to the token and the
	// node, and an empty one allows nothing.
	loginHookAnswer struct {
		auth.Lists
		Client string `json:"client,omitempty"` // only for a login with a password, which is refused without it
		Tenant string `json:"tenant,omitempty"` // only for a login with a password
	}

	// FriendsHookRequest asks for the friends of a client.
	friendsHookRequest struct {
		Of friendsOf `json:"friends_of"`
	}
	// FriendsOf names a client. Its node is empty.
	friendsOf struct{ webhook.Login }
	// FriendsHookAnswer names the friends of a client.
	friendsHookAnswer struct {
		Friends []string `json:"friends"` // client ids
	}

	// MessageHookRequest asks whether a message, or a change to a stored one, may proceed.
	messageHookRequest struct {
		Message pendingMessage `json:"message"`
	}
	// PendingMessage is a message or a change that no recipient has seen yet.
	pendingMessage struct {
		ID         string       `json:"id"` // the same when the sender repeats the message
		Tenant     string       `json:"tenant"`
		From       string       `json:"from"`
		User       string       `json:"user"` // from without its device
		Node       string       `json:"node"`
		Kind       wire.Kind    `json:"kind"`
		To         string       `json:"to"`
		Keep       bool         `json:"keep"`                  // the message is to be stored
		Change     string       `json:"change,omitempty"`      // absent for a new message
		Seq        uint64       `json:"seq,string,omitempty"`  // of the stored message that changes
		Offset     uint32       `json:"offset,omitempty"`      // bytes of a streamed message before this piece
		Open       bool         `json:"open,omitempty"`        // more pieces follow
		Refs       []pendingRef `json:"refs,omitempty"`        // stored messages that this one forwards
		Payload    *string      `json:"payload,omitempty"`     // text; of a reaction: its key
		PayloadB64 []byte       `json:"payload_b64,omitempty"` // in place of payload, if that is no text
		MQTT       *pendingMQTT `json:"mqtt,omitempty"`        // only if the sender speaks MQTT
	}
	// PendingRef names a stored message as the sender sees it. Without kind, to is a user.
	pendingRef struct{ wire.Ref }
	// PendingMQTT has the flags and properties of an MQTT message.
	pendingMQTT struct {
		QoS                uint8       `json:"qos"`
		Retain             bool        `json:"retain"`
		Will               bool        `json:"will,omitempty"`
		ContentType        string      `json:"content_type,omitempty"`
		ResponseTopic      string      `json:"response_topic,omitempty"`
		CorrelationData    string      `json:"correlation_data,omitempty"`
		CorrelationDataB64 []byte      `json:"correlation_data_b64,omitempty"` // in its place, if that is no text
		UserProperties     [][2]string `json:"user_properties,omitempty"`      // pairs of name and value
	}
	// MessageHookAnswer allows a message, and may replace its payload.
	messageHookAnswer struct {
		Payload    *string `json:"payload,omitempty"`     // text
		PayloadB64 []byte  `json:"payload_b64,omitempty"` // in place of payload, for bytes
	}

	// JoinHookRequest asks whether a client may join a group.
	joinHookRequest struct {
		Join pendingJoin `json:"join"`
	}
	// PendingJoin is a client's request to join a group.
	pendingJoin struct {
		Tenant string `json:"tenant"`
		Client string `json:"client"`
		User   string `json:"user"` // client without its device
		Node   string `json:"node"`
		Group  string `json:"group"`            // of an MQTT subscription: the filter
		Keep   bool   `json:"keep"`             // the membership is to be persistent
		Filter bool   `json:"filter,omitempty"` // group is an MQTT filter with a wildcard
	}
	// JoinHookAnswer allows a join.
	joinHookAnswer struct {
		GrantMatching bool `json:"grant_matching,omitempty"` // the filter also grants every room that it matches
	}

	// HookRefusal says why the back end refuses.
	hookRefusal struct {
		Error string `json:"error,omitempty"` // for the client, which gets up to 200 bytes of it
	}
)

// webhooks describes the requests that nodes make to a back end.
func (g *generator) webhooks() map[string]any {
	response := func(description string, body any) map[string]any {
		r := map[string]any{"description": description}
		if body != nil {
			r["content"] = jsonContent(g.schema(reflect.TypeOf(body), nil))
		}
		return r
	}
	signature := map[string]any{
		"name": webhook.SignatureHeader, "in": "header", "required": true, "schema": map[string]any{"type": "string"},
		"description": "t=UNIX,v1=HEX, where HEX is the HMAC-SHA256 of the time, a dot and the body",
	}
	post := func(id, summary string, body any, responses map[string]any) map[string]any {
		return map[string]any{"post": map[string]any{
			"tags":        []any{"webhooks"}, // without one, OpenAPI Generator writes these over the calls of the API
			"operationId": id, "summary": summary, "security": []any{}, "parameters": []any{signature},
			"requestBody": map[string]any{"required": true, "content": jsonContent(g.schema(reflect.TypeOf(body), nil))},
			"responses":   responses,
		}}
	}
	refused := response("Refused. 401, 407, 408, 425 and 429 count as a failure of the back end instead, and so does a 404 without a reason", hookRefusal{})
	return map[string]any{
		"events": post("onEvents", "Events, posted to --webhook", webhookEvents{}, map[string]any{
			"2XX": response("Accepted", nil),
			"400": response("The node splits the batch, and drops the event that is refused alone", nil),
			"503": response("The node repeats the request, and drops nothing", nil),
		}),
		"login": post("onLogin", "A login or renewal, posted to --login-webhook", loginHookRequest{}, map[string]any{
			"200": response("Allowed", loginHookAnswer{}),
			"4XX": refused,
		}),
		"friends": post("onFriends", "A request for a client's friends, posted to --friends-webhook", friendsHookRequest{}, map[string]any{
			"200": response("The friends", friendsHookAnswer{}),
			"404": response("With a reason, the client has no friends. Without one, the back end has failed", hookRefusal{}),
			"4XX": refused,
		}),
		"message": post("onMessage", "A message, edit, reaction or piece, posted to --message-webhook", messageHookRequest{}, map[string]any{
			"200": response("Allowed, with another payload if the answer has one", messageHookAnswer{}),
			"204": response("Allowed", nil),
			"4XX": refused,
		}),
		"join": post("onJoin", "A join or subscription, posted to --join-webhook", joinHookRequest{}, map[string]any{
			"200": response("Allowed, for a filter perhaps with the rooms that it matches", joinHookAnswer{}),
			"204": response("Allowed", nil),
			"4XX": refused,
		}),
	}
}

// TestOpenAPIWebhookFields fails when a node sends a field that openapi.yaml does not describe.
func TestOpenAPIWebhookFields(t *testing.T) {
	const hooks, here = "../../hooks/admission/webhook.go", "openapi_webhooks_test.go"
	for _, c := range []struct{ file, sent, described string }{
		{"../../hooks/sender/events.go", "body", "webhookEvents"},
		{"../../hooks/sender/password.go", "passwordLogin", "pendingLogin"},
		{hooks, "messageQuestion", "pendingMessage"},
		{hooks, "mqttDetails", "pendingMQTT"},
		{hooks, "joinQuestion", "pendingJoin"},
	} {
		sent := fieldTags(t, c.file, c.sent)
		if i := slices.Index(sent, `json:"username"`); i >= 0 {
			sent[i] = `json:"username,omitempty"` // pendingLogin also stands for logins without a password
		}
		if diff := cmp.Diff(sent, fieldTags(t, here, c.described)); diff != "" {
			t.Errorf("%s differs from %s of %s:\n%s", c.described, c.sent, c.file, diff)
		}
	}
}

// fieldTags returns the tags of a struct type in a source file.
func fieldTags(t *testing.T, file, typeName string) (tags []string) {
	t.Helper()
	ast.Inspect(parseSource(t, file), func(n ast.Node) bool {
		if spec, ok := n.(*ast.TypeSpec); ok && spec.Name.Name == typeName {
			for _, f := range spec.Type.(*ast.StructType).Fields.List {
				if f.Tag != nil {
					tags = append(tags, strings.Trim(f.Tag.Value, "`"))
				}
			}
		}
		return true
	})
	if tags == nil {
		t.Fatalf("%s has no struct %s", file, typeName)
	}
	return tags
}

func parseSource(t *testing.T, file string) *ast.File {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	return f
}
