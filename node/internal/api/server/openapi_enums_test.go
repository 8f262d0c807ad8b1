package server

import (
	"go/ast"
	"go/token"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// enum is a set of strings, and the places that have one of them.
type enum struct {
	name, description string
	values            []string
	places            string // "Schema.field", "?parameter" or "{parameter}", separated by spaces
}

// enums takes the values from the code where it can, so that a new one appears in openapi.yaml.
func enums(t *testing.T) []enum {
	beside := func(file, name string) []string { return constantsBeside(t, "../../../admin/"+file, name) }
	statuses := slices.DeleteFunc(beside("errors.go", "StatusBadRequest"), func(s string) bool { return admin.Status(s).HTTP() == 0 })
	steps := slices.Concat(beside("trace_events.go", "TraceReceived"), beside("types_trace.go", "TraceBegan"), []string{admin.EventHeartbeat, admin.EventEnd})
	return []enum{
		{"History", "Which messages the members of a group can read", beside("groups.go", "HistoryJoined"), "Change.history GroupChange.history GroupSettings.history"},
		{"ExportType", "What a line of an export is", beside("export.go", "ExportTypeUser"), "ExportLine.type"},
		{"Access", "Who may enter a group", beside("groups.go", "AccessOpen"), "GroupChange.access GroupDefault.access GroupDefaults.access GroupSettings.access"},
		{"Ack", "The acknowledgement that a sender waits for", beside("types_clients.go", "AckNone"), "SendRequest.ack SendManyRequest.ack TraceStep.ack"},
		{
			"MessageState", "What has become of a stored message",
			[]string{wire.MessageWaiting, wire.MessageDone, wire.MessageFailed, wire.MessageExpired, wire.MessageCancelled},
			"MessageStatus.state",
		},
		{"FailedState", "Whether a failed message will be tried again", beside("failed_messages.go", "FailedSetAside"), "FailedMessage.state"},
		{
			"JobState", "Whether a job has failed, and will be tried again",
			append(beside("failed_messages.go", "FailedSetAside"), admin.JobWaiting), "Job.state",
		},
		{"JobFilter", "Which jobs a call is about", beside("jobs.go", "JobsAll"), "?state JobSelection.state"},
		{"AssignPolicy", "How a node is chosen for a client", strings.Fields("min-clients round-robin hash"), "Assignment.policy"},
		{"AssignTransport", "What a client wants to connect with", strings.Fields("tcp ws mqtt"), "?transport Assignment.transport"},
		{"ChangeType", "What happened in a stored conversation", beside("changes.go", "ChangeMessage"), "Change.type"},
		{"ClusterHealth", "The state of the cluster", beside("types_cluster.go", "HealthOK"), "ClusterStatus.health"},
		{"CodeName", "The name of a result, or of the reason why a session ended", codeNames(), "SendResult.result Reply.result Incident.reason"},
		{"Consistency", "How current an answer is", beside("types_routes.go", "Linearizable"), "?consistency Route.consistency"},
		{
			"ConversationKind", "Whom a conversation is with", strings.Fields("user group"),
			"{kind} AddressedPiece.kind Change.kind Conversation.kind ExportLine.kind " +
				"ImportedMessage.kind MessagePage.kind MessageRef.kind",
		},
		{"DifferenceKind", "How sessions differ from the table", beside("types_routes.go", "RowWithoutSession"), "Difference.kind"},
		{"DuplicateLogin", "What a second login with the same id does", beside("types_cluster.go", "DuplicateReplace"), "Settings.duplicate_login SettingsChange.duplicate_login"},
		{"ErrorReason", "The kind of an error", statuses, "ErrorBody.error.reason PieceError.reason RouteEvent.status TraceStep.status"},
		{"IncidentKind", "What ended or was refused", strings.Fields("session login message will subscription request delivery"), "Incident.what"},
		{"NodeRole", "The part of a node in Raft", beside("types_cluster.go", "RoleLeader"), "Node.role NodeDetail.role"},
		{"NodeState", "The state of a node", beside("types_cluster.go", "StateUp"), "Node.state NodeDetail.state RaftPeer.state Route.node_state RouteEvent.state"},
		{"OwnerCheck", "What the owner of a client answered", beside("types_routes.go", "OwnerConfirmed"), "Route.owner_check"},
		{"PendingChange", "What the message hook is asked about", strings.Fields("message edit react append"), "PendingMessage.change"},
		{"PublishOutcome", "What became of an MQTT message", beside("mqtt_publish.go", "PublishDelivered"), "PublishResult.result"},
		{"RaftState", "The state of a node's Raft", strings.Fields("follower candidate leader shutdown"), "Detail.raft_state"},
		{"RequestKind", "What the recipient of a request is", strings.Fields("client service"), "Request.kind"},
		{"RecipientKind", "What the recipient of a message is", kindNames(), "SendRequest.kind TraceStep.kind PendingMessage.kind PendingRef.kind"},
		{"RouteEventKind", "What happened in the routing table", beside("types_routes.go", "EventSet"), "RouteEvent.event"},
		{"Scope", "What an API key may do", scopeNames(), "APIKeyRequest.scopes APIKey.scopes APIKeyInfo.scopes Caller.scopes"},
		{"Secret", "A secret that the nodes can replace", admin.Secrets, "RotateRequest.secret"},
		{"SessionTransport", "What a client is connected with", strings.Fields("tcp ws mqtt mqtt-ws program slot"), "Route.transport"},
		{"TraceEvent", "What happened to a message or a session", steps, "TraceStep.event"},
		{"WebhookEventKind", "What a webhook reports", beside("../webhook/event.go", "Connected"), "WebhookEvent.event"},
		{"WebhookKind", "What a node calls a back end for", strings.Fields("events login friends message join"), "Webhook.kind"},
	}
}

// constantsBeside returns the strings in the block of constants that declares name.
func constantsBeside(t *testing.T, file, name string) []string {
	t.Helper()
	for _, decl := range parseSource(t, file).Decls {
		block, ok := decl.(*ast.GenDecl)
		if !ok || block.Tok != token.CONST {
			continue
		}
		var names, values []string
		for _, spec := range block.Specs {
			spec := spec.(*ast.ValueSpec)
			names = append(names, spec.Names[0].Name)
			for _, value := range spec.Values {
				if literal, ok := value.(*ast.BasicLit); ok && literal.Kind == token.STRING {
					text, _ := strconv.Unquote(literal.Value) // the parser has checked it
					values = append(values, text)
				}
			}
		}
		if slices.Contains(names, name) {
			return values
		}
	}
	t.Fatalf("%s has no constant %s", file, name)
	return nil
}

func codeNames() (names []string) {
	for c := range wire.Code(math.MaxUint16) {
		if name := c.String(); !strings.HasPrefix(name, "code_") {
			names = append(names, name)
		}
	}
	return names
}

func kindNames() (names []string) {
	for k := wire.Kind(0); k.Known(); k++ {
		names = append(names, k.String())
	}
	return names
}

func scopeNames() (names []string) {
	for s := wire.Scope(1); ; s <<= 1 {
		if _, err := wire.ParseScopes(s.String()); err != nil {
			return names
		}
		names = append(names, s.String())
	}
}

const (
	// openEnum lists the values that a string has today. Generated clients refuse any value that an
	// "enum" lacks, and ignore this extension.
	openEnum = "x-extensible-enum"
	// needsEnum marks a field whose Go type is a set of names, until addEnums finds it in the table.
	needsEnum = "x-needs-enum"
)

// addEnums makes a schema of each enum. What only nodes read refers to that schema. What programs
// read stays a string, so that it can gain values.
func (d *document) addEnums(t *testing.T) {
	schemas, read := d.schemas(), d.readByPrograms()
	for _, e := range enums(t) {
		if schemas[e.name] != nil {
			t.Fatalf("the enum %s has the name of a type", e.name)
		}
		schemas[e.name] = map[string]any{"type": "string", "enum": e.values, "description": e.description + "."}
		for place := range strings.FieldsSeq(e.places) {
			found := d.schemasAt(place)
			if len(found) == 0 {
				t.Fatalf("the enum %s is for %s, which does not exist", e.name, place)
			}
			owner, _, _ := strings.Cut(place, ".")
			for _, s := range found {
				e.applyTo(s, read[owner])
			}
		}
	}
}

func (e *enum) applyTo(s map[string]any, open bool) {
	delete(s, needsEnum)
	if items, ok := s["items"].(map[string]any); ok {
		s = items
	}
	if !open {
		delete(s, "type")
		s["$ref"] = "#/components/schemas/" + e.name
		return
	}
	s[openEnum] = e.values
	note := "A value of " + e.name + ", or one that a later release adds."
	if description, ok := s["description"].(string); ok {
		note = strings.TrimSuffix(description, ".") + ". " + note
	}
	s["description"] = note
}

// schemasAt returns the schemas at one of an enum's places.
func (d *document) schemasAt(place string) (found []map[string]any) {
	if owner, fields, ok := strings.Cut(place, "."); ok {
		s := object(d.schemas()[owner])
		for field := range strings.SplitSeq(fields, ".") {
			s = object(object(s["properties"])[field])
		}
		if s == nil {
			return nil
		}
		return append(found, s)
	}
	for _, op := range d.operations("paths") {
		params, _ := op["parameters"].([]any)
		for _, p := range params {
			p := object(p)
			if p["name"] == strings.Trim(place, "?{}") && (p["in"] == "query") == (place[0] == '?') {
				found = append(found, object(p["schema"]))
			}
		}
	}
	return found
}
