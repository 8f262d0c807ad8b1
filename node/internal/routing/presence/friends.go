package presence

import (
	"context"
	"errors"
	"fmt"

	"imroute/mesh/wire"
)

// FriendSource returns the clients that a client sees when it watches its friends. It is called
// once for each such watch, from several goroutines at once. After five seconds ctx ends.
//
// It returns ids of the client's own tenant. Only the first wire.MaxWatches of them count. An error
// is logged, and the client is told unavailable. A *Refused goes only to the client. A client sees
// changes of the list only when it watches again.
type FriendSource func(ctx context.Context, client wire.ClientID) ([]string, error)

// Refused is the error of a FriendSource for a client that may see no friends. The client gets
// Text.
type Refused struct{ Text string }

func (r *Refused) Error() string { return r.Text }

// friends calls the friend source. Errors of the source are for the operator, so they are logged,
// once until the source works again.
func (p *Presence) friends(client wire.ClientID) ([]string, error) {
	ctx, cancel := context.WithTimeout(p.ctx, friendsTimeout)
	defer cancel()
	ids, err := p.cfg.Friends(ctx, client)
	denied, refused := errors.AsType[*Refused](err)
	switch {
	case err == nil, refused:
		if p.friendsFail.Swap(false) {
			p.cfg.Log.Info("the friend source answers again")
		}
		if refused {
			return nil, fmt.Errorf("refuses: %w", denied)
		}
		return ids[:min(len(ids), wire.MaxWatches)], nil
	case errors.Is(ctx.Err(), context.Canceled): // the node ends
	case !p.friendsFail.Swap(true):
		p.cfg.Log.Error("the friend source fails: until it answers, clients cannot watch their friends", "client", client.String(), "err", err)
	}
	return nil, errors.New("fails: try again later")
}
