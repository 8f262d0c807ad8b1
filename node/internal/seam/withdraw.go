package seam

// Withdrawer completes front.Protocol and front.Letter. Set is *removed.Set.
type Withdrawer[Set any] interface {
	// Withdraw sees to it that the client gets none of these texts. It does not block.
	Withdraw(Set)
}

// Withdraw adapts one of these.
func Withdraw[Set any](from any, set Set) {
	if w, ok := from.(Withdrawer[Set]); ok {
		w.Withdraw(set)
	}
}
