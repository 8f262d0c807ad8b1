package durable

import (
	"errors"
	"hash/crc32"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// An error reaches its caller as a fault, which has a number and a text. The number is a hash of the innermost error's text, so
// the caller can compare it with the errors that it knows, and it stays the same across builds.

// methodError is an error that a method has returned.
type methodError struct{ error }

func (e *methodError) Unwrap() error { return e.error }

func faultOf(err error) uint32 {
	for {
		if remote, ok := err.(*remoteError); ok { // a method passes on the error of its own call
			return remote.fault.Code
		}
		inner := errors.Unwrap(err)
		if joined, ok := err.(interface{ Unwrap() []error }); ok && len(joined.Unwrap()) > 0 {
			inner = joined.Unwrap()[0]
		}
		if inner == nil {
			return wire.FirstMethodFault | crc32.ChecksumIEEE([]byte(err.Error()))%wire.FirstMethodFault
		}
		err = inner
	}
}

// remoteError is the error of a method as Call returns it.
type remoteError struct{ fault *client.Fault }

func (e *remoteError) Error() string { return e.fault.Text }
func (e *remoteError) Unwrap() error { return e.fault }

// Is never matches an error of the cluster, which would tell the caller something about its own call.
func (e *remoteError) Is(target error) bool {
	_, ofCluster := errors.AsType[*wire.Error](target)
	if ofCluster || faultOf(target) != e.fault.Code {
		return false
	}
	return errors.Unwrap(target) == nil || strings.Contains(e.fault.Text, target.Error()) // another error may wrap the same one
}

func isOfCall(err error) bool {
	_, isRemote := errors.AsType[*remoteError](err)
	return isRemote
}

// errorOf turns the fault of a method back into its error.
func errorOf(err error) error {
	if fault, ok := errors.AsType[*client.Fault](err); ok && fault.Code >= wire.FirstMethodFault {
		return &remoteError{fault}
	}
	return err
}
