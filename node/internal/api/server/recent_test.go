package server

import (
	"context"
	"reflect"
	"testing"
	"time"

	"imroute/node/admin"
)

var someRecent = admin.Recent{
	At: time.Unix(20, 0).UTC(), StepSeconds: 10, Errors: []admin.NodeError{},
	Steps: []admin.RecentStep{{At: time.Unix(10, 0).UTC(), Clients: 1, Messages: 2, Failures: 3, P50US: 4, P99US: 5}},
}

func (f *fake) Recent(ctx context.Context) (admin.Recent, error) {
	return someRecent, f.called(ctx, "Recent")
}

func TestRecentCall(t *testing.T) {
	_, c := pair(t, &fake{})
	if got, err := c.Recent(t.Context()); err != nil || !reflect.DeepEqual(got, someRecent) {
		t.Errorf("%+v, %v", got, err)
	}
}
