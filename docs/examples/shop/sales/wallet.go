// Package sales has the wallets and orders of the example shop. Each method is one transaction with all that it sends, so
// no crash loses money or leaves an order unfinished.
package sales

import (
	"errors"

	"imroute/node/durable"
)

// The reasons why a wallet declines.
var (
	ErrAmount = errors.New("the amount must be positive")
	ErrFunds  = errors.New("insufficient funds")
)

// Wallet is the state of the id "wallet-NAME".
type Wallet struct{ Balance int }

// Payment names a wallet or an order, without the prefix of its id.
type Payment struct {
	To     string
	Amount int
}

// Get returns the balance.
func (w *Wallet) Get(*durable.Turn, durable.None) (int, error) { return w.Balance, nil }

// Credit adds money, and returns the new balance.
func (w *Wallet) Credit(_ *durable.Turn, amount int) (int, error) {
	if amount <= 0 {
		return 0, ErrAmount
	}
	w.Balance += amount
	return w.Balance, nil
}

// Transfer moves money to another wallet, and returns what is left.
func (w *Wallet) Transfer(t *durable.Turn, p Payment) (int, error) {
	if err := w.debit(p.Amount); err != nil {
		return 0, err
	}
	t.Send("wallet-"+p.To, (*Wallet).Credit, p.Amount)
	return w.Balance, nil
}

// Pay sends money to an order, and returns what is left. The money comes back unless the order is shipped for it.
func (w *Wallet) Pay(t *durable.Turn, p Payment) (int, error) {
	if err := w.debit(p.Amount); err != nil {
		return 0, err
	}
	t.Send("order-"+p.To, (*Order).Receive, p.Amount)
	return w.Balance, nil
}

func (w *Wallet) debit(amount int) error {
	switch {
	case amount <= 0:
		return ErrAmount
	case amount > w.Balance:
		return ErrFunds
	}
	w.Balance -= amount
	return nil
}
