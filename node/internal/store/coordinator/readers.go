package coordinator

import (
	"hash/maphash"
	"sync"

	"imroute/mesh/wire"
)

// readers has the Reader of each session with sync. A live message that follows a stored one looks its recipient up
// here, so the users are spread over many locks.
type readers struct {
	shards [256]readerShard
}

type readerShard struct {
	mu     sync.Mutex
	byUser map[wire.ClientID][]*Reader // a change replaces the slice
}

var readerSeed = maphash.MakeSeed()

func (rs *readers) shard(user wire.ClientID) *readerShard {
	return &rs.shards[maphash.String(readerSeed, user.ID)%uint64(len(rs.shards))]
}

// change replaces the readers of a user. replace runs under their lock, and must not write to its argument.
func (rs *readers) change(user wire.ClientID, replace func([]*Reader) []*Reader) {
	sh := rs.shard(user)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.byUser == nil {
		sh.byUser = map[wire.ClientID][]*Reader{}
	}
	if sh.byUser[user] = replace(sh.byUser[user]); len(sh.byUser[user]) == 0 {
		delete(sh.byUser, user)
	}
}

func (k *Coordinator) readersOf(user wire.ClientID) []*Reader {
	sh := k.readers.shard(user)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.byUser[user]
}

func (k *Coordinator) allReaders() (all []*Reader) {
	for i := range k.readers.shards {
		sh := &k.readers.shards[i]
		sh.mu.Lock()
		for _, ofUser := range sh.byUser {
			all = append(all, ofUser...)
		}
		sh.mu.Unlock()
	}
	return all
}
