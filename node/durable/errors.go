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
//
// Joined errors have several innermost ones. Their number is a Bloom filter of those hashes, and the text confirms a match.
const (
	hashBits   = 29
	joinedFlag = 1 << hashBits
	bitsOfEach = 4 // in the filter
)

// methodError is an error that a method has returned.
type methodError struct{ error }

func (e *methodError) Unwrap() error { return e.error }

func faultOf(err error) uint32 {
	if remote, ok := err.(*remoteError); ok { // a method passes on the error of its own call
		return remote.fault.Code
	}
	inner := wrappedBy(err)
	switch len(inner) {
	case 0:
		return wire.FirstMethodFault | crc32.ChecksumIEEE([]byte(err.Error()))%joinedFlag
	case 1:
		return faultOf(inner[0])
	}
	fault := wire.FirstMethodFault | joinedFlag
	for _, err := range inner {
		fault |= filterOf(faultOf(err))
	}
	return fault
}

func wrappedBy(err error) []error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return joined.Unwrap()
	}
	if inner := errors.Unwrap(err); inner != nil {
		return []error{inner}
	}
	return nil
}

// filterOf returns the bits that a fault has in the number of joined errors.
func filterOf(fault uint32) (filter uint32) {
	hash := fault % joinedFlag
	if fault&joinedFlag != 0 {
		return hash
	}
	for range bitsOfEach {
		filter |= 1 << (hash % hashBits)
		hash /= hashBits
	}
	return filter
}

// remoteError is the error of a method as Call returns it.
type remoteError struct{ fault *client.Fault }

func (e *remoteError) Error() string { return e.fault.Text }
func (e *remoteError) Unwrap() error { return e.fault }

// Is never matches an error of the cluster, which would tell the caller something about its own call.
func (e *remoteError) Is(target error) bool {
	if _, ofCluster := errors.AsType[*wire.Error](target); ofCluster {
		return false
	}
	fault, isInText := faultOf(target), strings.Contains(e.fault.Text, target.Error())
	if e.fault.Code&joinedFlag != 0 {
		return filterOf(fault)&^e.fault.Code == 0 && isInText
	}
	return fault == e.fault.Code && (wrappedBy(target) == nil || isInText) // another error may wrap the same one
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
