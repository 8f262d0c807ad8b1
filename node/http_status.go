package node

import (
	"errors"
	"net/http"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// HTTPStatus returns the status with which a web server should report the error of a call such as Request, Send or Dial,
// at a node or a guest. The status tells the web server's caller whether a retry is safe:
//
//	200  err is nil
//	400  an argument is invalid, such as the id
//	403  the call is not allowed
//	404  nobody holds the id, so nothing was delivered; or there is no such stored message
//	409  a method of package durable has returned an error, so nothing has changed
//	413  the payload is too large, also for an http.MaxBytesReader
//	503  the call was not begun, and may be retried
//	502  any other failure: the call may have been carried out
func HTTPStatus(err error) int {
	_, bodyTooLarge := errors.AsType[*http.MaxBytesError](err)
	fault, isFault := errors.AsType[*client.Fault](err)
	switch {
	case err == nil:
		return http.StatusOK
	case isFault && fault.Code >= wire.FirstMethodFault:
		return http.StatusConflict
	case errors.Is(err, ErrTimeout), errors.Is(err, ErrUnknown): // whatever else it wraps
		return http.StatusBadGateway
	case errors.Is(err, ErrBadRequest):
		return http.StatusBadRequest
	case errors.Is(err, ErrForbidden):
		return http.StatusForbidden
	case errors.Is(err, ErrOffline), errors.Is(err, ErrGone):
		return http.StatusNotFound
	case errors.Is(err, ErrTooLarge), bodyTooLarge:
		return http.StatusRequestEntityTooLarge
	case errors.Is(err, ErrUnavailable), errors.Is(err, ErrOverloaded), errors.Is(err, ErrRateLimited):
		return http.StatusServiceUnavailable
	}
	return http.StatusBadGateway
}
