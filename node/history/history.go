// Package history is not for users: it has the released names of the store for conversations, and
// gets no new ones. The store itself is imroute/node/internal/history, where each name is documented.
package history

import (
	"imroute/mesh/wire"
	"imroute/node/internal/history"
	"imroute/node/internal/history/ledger"
)

// The values that go into a store and come out of it.
type (
	At          = history.At
	Seq         = history.Seq
	Address     = history.Address
	Ref         = history.Ref
	Kind        = history.Kind
	Op          = history.Op
	Change      = history.Change
	Answer      = history.Answer
	Question    = history.Question
	Reply       = history.Reply
	Head        = history.Head
	Store       = history.Store
	Top         = history.Top
	Latest      = history.Latest
	Membership  = history.Membership
	Life        = history.Life
	Rules       = history.Rules
	Usage       = history.Usage
	Span        = history.Span
	Deletion    = history.Deletion
	IdleSenders = history.IdleSenders
)

// Draft applies ops to rows in memory, and Place names a message in it.
type (
	Draft[K comparable] = history.Draft[K]
	Place[K comparable] = history.Place[K]
)

// The kinds of an Op.
const (
	Send    = history.Send
	Recall  = history.Recall
	Read    = history.Read
	Join    = history.Join
	Leave   = history.Leave
	Forget  = history.Forget
	Expire  = history.Expire
	Pushed  = history.Pushed
	Rule    = history.Rule
	Renew   = history.Renew
	Check   = history.Check
	Upgrade = history.Upgrade
	Begin   = history.Begin
	Erase   = history.Erase
	Quota   = history.Quota
	Retire  = history.Retire
	Command = history.Command
)

// Limits and special values.
const (
	MaxUnread    = history.MaxUnread
	MaxPage      = history.MaxPage
	MaxReply     = history.MaxReply
	MaxPassedOn  = history.MaxPassedOn
	MaxFeed      = history.MaxFeed
	MaxOutdated  = history.MaxOutdated
	NotBegun     = history.NotBegun
	NoRoom       = history.NoRoom
	Nobody       = history.Nobody
	EveryTenant  = history.EveryTenant
	Unlimited    = history.Unlimited
	MessageBytes = history.MessageBytes
	SenderMemory = history.SenderMemory
)

// Errors of a Store.
var (
	ErrNotWriter = history.ErrNotWriter
	ErrBehind    = history.ErrBehind
)

// AddressOf returns the conversation that a message of this kind belongs to.
func AddressOf(kind wire.Kind, to string) Address { return history.AddressOf(kind, to) }

// UserOf returns the user of a client.
func UserOf(client string) string { return history.UserOf(client) }

// CommandOf returns the Op that carries a command to the ledger.
func CommandOf(op ledger.Op) Op { return history.CommandOf(op) }

// Fit returns the first of some changes that fit into a Reply.
func Fit(changes []Change) []Change { return history.Fit(changes) }

// RuleOf returns the Change that sets a rule for a scope.
func RuleOf(scope string, rules []byte) Change { return history.RuleOf(scope, rules) }

// RuleFor returns the rule that counts for a conversation. rules are by scope.
func RuleFor[R any](rules map[string]R, o *Op) R { return history.RuleFor(rules, o) }

// NewDraft returns a Draft whose rows are empty. Its functions make the keys of the store.
func NewDraft[K comparable](ops []Op, conversation func(tenant, user string, with Address) K, user func(tenant, user string) K) *Draft[K] {
	return history.NewDraft(ops, conversation, user)
}

// Tail has the latest changes of a store, without gaps. Its owner locks it. The zero value is empty.
type Tail struct{ tail history.Tail }

// Add adds the changes that follow. If others came in between, it forgets the earlier ones.
func (t *Tail) Add(fresh []Change) { t.tail.Add(fresh) }

// Clear forgets all changes.
func (t *Tail) Clear() { t.tail.Clear() }

// After returns some changes that follow one. It returns none if the tail does not have the next.
func (t *Tail) After(at At) []Change { return t.tail.After(at) }
