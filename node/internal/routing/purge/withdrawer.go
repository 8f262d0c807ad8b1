package purge

// Withdrawer holds messages that may wait for a client.
type Withdrawer interface {
	// Withdraw keeps these texts from reaching the client. It does not block.
	Withdraw(*Set)
}

// WithdrawFrom calls Withdraw if a protocol, or one of its messages, is a Withdrawer.
func (s *Set) WithdrawFrom(holder any) {
	if w, ok := holder.(Withdrawer); ok {
		w.Withdraw(s)
	}
}
