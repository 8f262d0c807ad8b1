package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/client"
)

func TestHTTPStatusInvitesOnlySafeRetries(t *testing.T) {
	for want, errs := range map[int][]error{
		200: {nil},
		400: {ErrBadRequest},
		403: {ErrForbidden},
		404: {fmt.Errorf("dial: %w", wire.Errorf(wire.Offline, "nobody")), wire.Errorf(wire.Gone, "never stored")},
		413: {ErrTooLarge, &http.MaxBytesError{}},
		503: {ErrUnavailable, ErrOverloaded, wire.Errorf(wire.RateLimited, "wait")},
		502: {ErrTimeout, errors.Join(ErrUnknown, ErrUnavailable), ErrCut, context.Canceled, &client.Fault{Code: 404}},
	} {
		for _, err := range errs {
			if got := HTTPStatus(err); got != want {
				t.Errorf("%v: status %d, want %d", err, got, want)
			}
		}
	}
}
