package admin

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// TestStatusHTTP: each HTTP status leads back to its Status.
func TestStatusHTTP(t *testing.T) {
	for s := range statuses {
		want := s
		if s == StatusNotAuthor || s == StatusStopped || s == StatusVersionMismatch {
			want = StatusConflict
		}
		if s == StatusPositionVoid || s == StatusPositionExpired { // only a node's own answer says that
			want = StatusBadRequest
		}
		if back := statusOfHTTP(s.HTTP()); back != want {
			t.Errorf("%s → %d → %s", s, s.HTTP(), back)
		}
	}
}

func TestClassification(t *testing.T) {
	for _, tt := range []struct {
		name string
		f    func(error) bool
		yes  []Status
	}{
		{"IsNotFound", IsNotFound, []Status{StatusNotFound}},
		{"IsUnavailable", IsUnavailable, []Status{StatusUnavailable}},
		{"IsTimeout", IsTimeout, []Status{StatusTimeout}},
		{"IsConflict", IsConflict, []Status{StatusConflict}},
		{"IsBadRequest", IsBadRequest, []Status{StatusBadRequest, StatusTooLarge}},
		{"IsUnauthorized", IsUnauthorized, []Status{StatusUnauthorized, StatusForbidden}},
		{"IsUnreachable", IsUnreachable, []Status{StatusUnreachable}},
	} {
		for _, s := range []Status{
			StatusBadRequest, StatusUnauthorized, StatusForbidden, StatusNotFound, StatusMethod, StatusConflict, StatusTooLarge,
			StatusOverloaded, StatusInternal, StatusUnavailable, StatusTimeout, StatusUnreachable,
		} {
			want := strings.Contains(fmt.Sprint(tt.yes), string(s))
			if got := tt.f(fmt.Errorf("wrapped: %w", Errorf(s, "x"))); got != want {
				t.Errorf("%s(%s) = %v", tt.name, s, got)
			}
		}
		if tt.f(nil) || tt.f(errors.New("x")) {
			t.Errorf("%s holds for anything", tt.name)
		}
	}
}
