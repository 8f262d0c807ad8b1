package transport

// HoldsBack reports whether the kernel takes only a few unsent bytes of a trusted transport, unless Spill says
// otherwise.
func HoldsBack(t Transport) bool {
	l, ok := t.(layered)
	return ok && limitsUnsent && l.base().raw.fd != nil
}

// Spill lets the kernel take as many unsent bytes as its send buffer holds, or ends that. t must be one that
// HoldsBack.
func Spill(t Transport, on bool) { limitUnsent(t.(layered).base().raw.fd, !on) }
