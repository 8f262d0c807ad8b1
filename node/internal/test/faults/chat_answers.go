package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// contest is what the two rivals for one answer share.
type contest struct {
	key  string
	wins atomic.Int32
	over atomic.Bool
}

// rival is a worker of a back end that competes for an answer. It uses the HTTP API, where it can pause
// without signs of life, and then continue as if nothing had happened.
type rival struct {
	w      *Workload
	random *rand.Rand
	*contest
}

// compete lets two rivals write one answer after another.
func (w *Workload) compete() {
	defer w.chat.working.Add(-1)
	random := rand.New(rand.NewPCG(w.c.Seed, 8200))
	for n := 0; w.conversations.talking.Err() == nil; n++ {
		var both sync.WaitGroup
		c := &contest{key: fmt.Sprint("answer ", n)}
		for range 2 {
			r := rival{w: w, random: rand.New(rand.NewPCG(random.Uint64(), 1)), contest: c}
			both.Go(r.run)
		}
		both.Wait()
	}
}

// run tries until the answer has ended. It publishes its text if the cluster has acknowledged that as whole.
func (r rival) run() {
	defer r.over.Store(true)
	for r.w.ctx.Err() == nil {
		author := fmt.Sprintf("%016x", r.random.Uint64())
		opened := r.open(author)
		if opened.Stream == wire.ClaimEnded {
			return
		}
		if opened.Stream == wire.ClaimWon && r.write(opened.Seq, author) {
			text := strings.Repeat(author, rivalPieces)
			p := &post{Author: chatters[0], To: chatGroup, Seq: opened.Seq, Text: text, Reactions: map[reaction]bool{}}
			r.w.chat.note(func() { r.w.chat.posts = append(r.w.chat.posts, p) })
			return
		}
		r.w.rest(r.random, 500*time.Millisecond)
	}
}

func (r rival) open(author string) (result admin.SendResult) {
	r.w.repeat(r.random, 3, func(ctx context.Context, n *Node) (err error) { // a stall and an end may follow
		result, err = n.Admin().Send(ctx, admin.SendRequest{
			From: chatters[0], Kind: "group", To: chatGroup, Payload: new(""), Open: true, Key: r.key, Author: author,
		})
		if err == nil && result.Code != wire.Stored {
			err = &wire.Error{Code: result.Code}
		}
		return err
	})
	return result
}

const rivalPieces = 6

// write reports whether the author has ended the message. Each piece is the author's name, so the offsets
// of all rivals fit each other.
func (r rival) write(seq uint64, author string) bool {
	of := admin.ConversationRef{User: chatters[0], Kind: wire.ToGroup, With: chatGroup}
	r.wins.Add(1)
	pauseAt := r.random.IntN(rivalPieces)
	for i := range rivalPieces {
		r.w.rest(r.random, 400*time.Millisecond)
		for i == pauseAt && r.wins.Load() == 1 && !r.over.Load() && r.w.ctx.Err() == nil {
			r.w.rest(r.random, 200*time.Millisecond) // the first author continues only beside its successor
		}
		piece := admin.Piece{Author: author, Offset: uint32(i * len(author)), Payload: []byte(author), End: i == rivalPieces-1}
		stored := false
		r.w.repeat(r.random, 2, func(ctx context.Context, n *Node) error {
			err := n.Admin().Append(ctx, of, seq, piece)
			stored = err == nil
			if e, ok := errors.AsType[*admin.Error](err); ok && (e.Status.HTTP() == http.StatusConflict || e.Status == admin.StatusNotFound) {
				return nil
			}
			return err
		})
		if !stored {
			return false
		}
	}
	return true
}

// checkAuthors: no two authors were told that they have written a message. checkStore then finds a
// finished text that is not wholly that one author's.
func checkAuthors(posts []*post) (out []string) {
	written := map[uint64]bool{}
	for _, p := range posts {
		if p.To != chatGroup {
			continue
		}
		if written[p.Seq] {
			out = append(out, fmt.Sprintf("message %d of %s has two authors", p.Seq, chatGroup))
		}
		written[p.Seq] = true
	}
	return out
}
