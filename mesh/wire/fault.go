package wire

// FaultTimeout is the answer of an SDK whose handler did not end within the request's time-out.
const FaultTimeout uint32 = 4

// FirstMethodFault is the lowest fault that stands for the error of a method of package durable. The highest is twice that, less one.
const FirstMethodFault uint32 = 1 << 30

// CodeOfFault returns the outcome that the fault of an answer stands for, or None for a failure of the handler. to is
// the kind of the request.
func CodeOfFault(fault uint32, to Kind) Code {
	switch {
	case fault == FaultTimeout:
		return Timeout
	case fault == FaultDropped && to == ToClient:
		return Unavailable
	case fault == FaultLost && to == ToClient:
		return Unknown
	case fault == FaultKeyReused && to == ToClient:
		return BadRequest
	}
	return None
}
