package guest

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"net"
	"runtime"
	"sync"

	"github.com/fxamacker/cbor/v2"

	"imroute/mesh/wire"
	"imroute/node/internal/base/netconn"
	"imroute/node/internal/base/work"
	"imroute/node/textfile"
)

// A stream for each call costs a round trip to open it, and several packets. So the small calls for the states of all ids share
// one stream, which lasts as long as the visit. The node carries them out at the same time, and answers in any order.

// sharedCallsAtOnce limits the calls on that stream that have no answer yet.
const sharedCallsAtOnce = 1024

// numberedItem is a handover.StateCall, or the stateAnswer to the call with the same number. The content is encoded
// separately, so a call that the node cannot decode fails alone.
type numberedItem struct {
	_       struct{} `cbor:",toarray"`
	Number  uint64
	Content []byte
}

// itemStream is either end of the stream. Each call has one of its places, from its beginning until its answer has passed.
type itemStream struct {
	conn   net.Conn
	places chan struct{}
	tasks  work.Group
	unsent work.Queue[numberedItem]
}

// itemsAtOnce limits the items of one write, because an answer may be as large as a reply.
const itemsAtOnce = 64

// init takes the function that follows each write, with the number of its items.
func (s *itemStream) init(conn net.Conn, written func(items int)) {
	s.conn, s.places = conn, make(chan struct{}, sharedCallsAtOnce)
	s.unsent.Group, s.unsent.Limit, s.unsent.Batch = &s.tasks, sharedCallsAtOnce, itemsAtOnce
	s.unsent.Do = func(items []numberedItem) {
		if s.write(items) != nil {
			netconn.Abort(conn) // ends read
		}
		written(len(items))
		runtime.Gosched() // other ids may add items to the next write
	}
}

func (s *itemStream) write(items []numberedItem) error {
	var all bytes.Buffer
	for i := range items {
		if err := cbor.MarshalToBuffer(&items[i], &all); err != nil {
			return err
		}
	}
	_, err := all.WriteTo(s.conn)
	return err
}

// read returns when the stream and its tasks have ended.
func (s *itemStream) read(take func(numberedItem)) error {
	defer s.tasks.Wait()
	defer netconn.Abort(s.conn)
	limited := textfile.NewItemReader(bufio.NewReaderSize(s.conn, smallCall), maxReply)
	for items := cbor.NewDecoder(limited); ; limited.Next() {
		var item numberedItem
		if err := items.Decode(&item); err != nil {
			return err
		}
		take(item)
	}
}

func (s *itemStream) freePlaces(count int) {
	for range count {
		<-s.places
	}
}

// serveStateStream is the node's end. It stops reading while all places are taken.
func serveStateStream(conn net.Conn, answer func(call []byte) []byte) {
	var s itemStream
	s.init(conn, s.freePlaces)
	var workers work.Workers
	defer workers.Close()
	_ = s.read(func(call numberedItem) { // the guest notices the end
		s.places <- struct{}{}
		workers.Go(func() {
			s.tasks.Run(func() {
				_ = s.unsent.Add(numberedItem{Number: call.Number, Content: answer(call.Content)}) // fails only after that end
			})
		})
	})
}

// stateStream is the guest's end. Its method call is safe for concurrent use.
type stateStream struct {
	items itemStream
	ended chan struct{}

	mu      sync.Mutex
	last    uint64                 // the number of the latest call
	waiting map[uint64]chan []byte // each has capacity 1, because its caller may have given up
}

func newStateStream(conn net.Conn) *stateStream {
	s := &stateStream{ended: make(chan struct{}), waiting: map[uint64]chan []byte{}}
	s.items.init(conn, func(int) {})
	return s
}

// run passes the answers to their callers, until the stream ends.
func (s *stateStream) run() error {
	defer close(s.ended)
	return s.items.read(func(answer numberedItem) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if caller, ok := s.waiting[answer.Number]; ok {
			delete(s.waiting, answer.Number)
			s.items.freePlaces(1)
			caller <- answer.Content
		}
	})
}

var errStateStreamEnded = errors.New("the stream for states has ended")

// call reports whether the node may have got the call.
func (s *stateStream) call(ctx context.Context, call []byte, a *stateAnswer) (sent bool, _ error) {
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	select {
	case s.items.places <- struct{}{}:
	case <-s.ended:
		return false, errStateStreamEnded
	case <-ctx.Done():
		return false, context.Cause(ctx)
	}
	number, answered := s.expectAnswer()
	if s.items.unsent.Add(numberedItem{Number: number, Content: call}) != nil {
		return false, errStateStreamEnded
	}
	select {
	case answer := <-answered:
		return true, wire.Unmarshal(answer, a)
	case <-ctx.Done():
		return true, context.Cause(ctx)
	case <-s.ended:
	}
	select {
	case answer := <-answered: // it has come just before the end
		return true, wire.Unmarshal(answer, a)
	default:
		return true, errStateStreamEnded
	}
}

func (s *stateStream) expectAnswer() (number uint64, _ <-chan []byte) {
	answered := make(chan []byte, 1)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last++
	s.waiting[s.last] = answered
	return s.last, answered
}
