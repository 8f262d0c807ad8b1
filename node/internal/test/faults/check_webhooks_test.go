package faults

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/webhook"
)

func goodWebhooks() *webhookEvidence {
	return &webhookEvidence{
		Sent: []storedText{
			{Stored{To: "bob", Code: wire.Stored, Seq: 1}, textAccepted + " 1"},
			{Stored{To: "bob", Code: wire.Stored, Seq: 2}, textRefused + " 2"},
			{Stored{To: "bob", Code: wire.Stored, Seq: 3}, textStumbles + " 3"},
			{Stored{To: "bob", Code: wire.Timeout}, textAccepted + " 4"},
			{Stored{To: "bob", Code: wire.Unavailable}, textAccepted + " 5"},
		},
		Accepted: []webhook.Event{
			{ID: "a", Client: "bob", Seq: 1, Text: textAccepted + " 1"},
			{ID: "a", Client: "bob", Seq: 1, Text: textAccepted + " 1"},
			{ID: "b", Client: "bob", Seq: 3, Text: textStumbles + " 3"},
		},
	}
}

func TestCheckWebhooks(t *testing.T) {
	if found := checkWebhooks(goodWebhooks()); len(found) > 0 {
		t.Fatal(found)
	}
	for name, bad := range map[string]struct {
		spoil func(*webhookEvidence)
		says  string
	}{
		"an event is lost":            {func(e *webhookEvidence) { e.Accepted = e.Accepted[2:] }, `no event arrived for "accepted 1"`},
		"an event is not repeated":    {func(e *webhookEvidence) { e.Accepted = e.Accepted[:2] }, `no event arrived for "stumbles 3"`},
		"a repeat has a new id":       {func(e *webhookEvidence) { e.Accepted[1].ID = "c" }, "two ids"},
		"two events have one id":      {func(e *webhookEvidence) { e.Accepted[2].ID = "a" }, "the same id"},
		"an event names another user": {func(e *webhookEvidence) { e.Accepted[2].Client = "eve" }, "says 3 to eve"},
		"a refused message has one":   {func(e *webhookEvidence) { e.Accepted[1].Text = textAccepted + " 5" }, "refused with unavailable"},
		"a request is wrongly signed": {func(e *webhookEvidence) { e.Unreadable = []string{"bad"} }, "could not read"},
	} {
		e := goodWebhooks()
		bad.spoil(e)
		wantOneViolation(t, name, checkWebhooks(e), bad.says)
	}
}
