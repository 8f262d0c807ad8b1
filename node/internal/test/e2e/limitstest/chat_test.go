package limitstest

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

var chatTrials = map[string]trial{
	"`data` of a [room](../build/groups.md#rooms)": request("PUT /v1/groups/titled", `{"data":%s}`, func(n int) string { return text(n - len(`""`)) }),
	"messages in one import":                       request("POST /v1/import", `{"messages":[%s]}`, imported),

	"`data` of a stored message": request("POST /v1/messages", `{"kind":"user","to":"bob","payload":"","data":%s}`,
		func(n int) string { return text(n - len(`""`)) }),

	"a user's own data for a conversation": tryOwnData,
	"reactions to a stored message":        tryReactions,
}

func imported(n int) string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf(`{"key":"%d","from":"old","kind":"user","to":"older","time":"2024-05-01T12:00:00Z","payload":""}`, i))
	}
	return strings.Join(all, ",")
}

// converse stores a first message for a user, and returns the path of that conversation.
func (r *rig) converse(t *testing.T, user string) string {
	t.Helper()
	body := `{"from":"shop","kind":"user","to":"` + user + `","keep":true,"timeout_ms":60000,"payload":"hi"}`
	if err := r.call(t.Context(), message, body, nil); err != nil {
		t.Fatal(err)
	}
	return "/v1/users/" + user + "/conversations/user/shop"
}

func tryOwnData(t *testing.T, r *rig) {
	request("PUT "+r.converse(t, "pinner")+"/preferences", `{"own_data":%s}`, text)(t, r)
}

func tryReactions(t *testing.T, r *rig) {
	many, long := r.converse(t, "fan"), r.converse(t, "talker")
	count(t, r.stated[0], func(ctx context.Context, n int) error {
		return r.call(ctx, "PUT "+many+"/1/reactions/"+name(n), "", nil)
	})
	size(t, r.stated[1], func(ctx context.Context, n int) error {
		return r.call(ctx, "PUT "+long+"/1/reactions/"+strings.Repeat("x", n), "", nil)
	})
}
