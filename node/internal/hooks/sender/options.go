package sender

import (
	"cmp"
	"context"
	"net"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/quota"
)

// Options say how New, NewAsker and NewFriends may reach a URL. The zero value gives the defaults.
type Options struct {
	// PlainHTTP allows http beyond loopback, for a back end on a private network. Requests are still
	// signed, but whoever sees the network can read them and forge the answers.
	PlainHTTP bool
	// DialContext opens the connections to the back end. Default: a net.Dialer.
	DialContext func(ctx context.Context, network, addr string) (net.Conn, error)
	// Now returns the time for signatures. Default: time.Now.
	Now func() time.Time

	// The following fields are for an Asker.
	Timeout     time.Duration // of one question; default 3 s
	AtOnce      int           // requests; default 64
	MaxAnswer   int           // bytes; default 512 KiB
	EmptyAnswer bool          // an answer 2xx without a body counts as {}
	// Idempotent sends a question again if the back end has closed an idle connection just then.
	Idempotent bool

	// SeparateWait allows Timeout once for the wait behind AtOnce other requests, and again for the request. Otherwise
	// a long queue leaves each request too little time, and the back end works on questions that all fail.
	SeparateWait bool
}

// NewAsker is the function NewAsker with these options.
func (o Options) NewAsker(url, secret string) (*Asker, error) {
	atOnce := cmp.Or(o.AtOnce, 64)
	to, err := o.newTarget(url, secret, atOnce)
	return &Asker{
		target: to, timeout: cmp.Or(o.Timeout, 3*time.Second), slots: make(chan struct{}, atOnce),
		maxAnswer: cmp.Or(o.MaxAnswer, maxAnswer), emptyAnswer: o.EmptyAnswer, separateWait: o.SeparateWait, answers: quota.NewBudget(allAnswers),
	}, err
}

// NewFriends is the function NewFriends with these options.
func (o Options) NewFriends(url, secret string, ttl time.Duration) (*Friends, error) {
	a, err := o.NewAsker(url, secret)
	return &Friends{asker: a, ttl: cmp.Or(ttl, 30*time.Second), max: 16 << 20, lists: map[wire.ClientID]friendList{}}, err
}
