// Package durable runs ids whose state is a Go value, and whose messages are calls of its methods:
//
//	type Wallet struct{ Balance int }
//
//	func (w *Wallet) Credit(t *durable.Turn, amount int) (int, error) {
//		w.Balance += amount
//		return w.Balance, nil
//	}
//
//	err := durable.Declare[Wallet](ctx, n, "wallet-*")
//	balance, err := durable.Call(ctx, n, "wallet-ann", (*Wallet).Credit, 5)
//
// An id runs one method at a time, and each run is a turn. If the method returns nil, the new state, the reply and all that
// the [Turn] sends are stored together. After an error or a panic, none of them is. A turn that is not stored may run again,
// so give [Turn.Key] to any outside service that it calls.
//
// The state, arguments and replies are JSON. A call is a message with the payload {"Credit":5}, so any client can make one.
package durable
