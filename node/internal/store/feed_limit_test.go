package store

import (
	"reflect"
	"testing"
)

func TestUpToLimitKeepsTheReply(t *testing.T) {
	var all []Change
	for i, tenant := range []string{"other", "ours", "other", "ours", "other"} {
		all = append(all, Change{Kind: Send, Tenant: tenant, At: At(i + 1)})
	}
	for limit, needed := range map[int]int{1: 2, 2: 4, 3: 5} {
		q := FeedQuery{Tenant: "ours", Limit: limit}
		some := q.UpToLimit(all)
		var got, want Reply
		q.Fill(&got, some, 0, 5)
		q.Fill(&want, all, 0, 5)
		if len(some) != needed || !reflect.DeepEqual(got, want) {
			t.Errorf("limit %d: %d changes give %+v, want %d and %+v", limit, len(some), got, needed, want)
		}
	}
}
