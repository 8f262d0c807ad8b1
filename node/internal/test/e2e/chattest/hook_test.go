package chattest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
)

// moderator is a message webhook. It notes each question, masks one word and shortens another.
type moderator struct {
	mu    sync.Mutex
	asked []string
}

func (m *moderator) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body struct {
		Message struct {
			Change, Seq, Payload string
			Offset               int
			Open                 bool
		}
	}
	_ = json.NewDecoder(r.Body).Decode(&body) // the test misses its questions otherwise
	q := body.Message
	m.mu.Lock()
	defer m.mu.Unlock()
	m.asked = append(m.asked, fmt.Sprint(q))
	_ = json.NewEncoder(w).Encode(map[string]string{"payload": strings.NewReplacer("darn", "****", "shorten", "").Replace(q.Payload)})
}

func TestHookIsToldTheKindOfChange(t *testing.T) {
	var hook moderator
	server := httptest.NewServer(&hook)
	defer server.Close()
	w := &world{t: t, Cluster: testcluster.Start(t, 1, func(cfg *node.Config) {
		cfg.Webhook, cfg.Hooks.StoredOnly = node.Webhook{MessageURL: server.URL, Secret: "0123456789abcdef"}, true
	})}
	ann, bob := w.device("ann"), w.device("bob")
	_, err := ann.SendTo(w.ctx(), client.ToUser("bob"), []byte("typing"))
	w.check(err)
	seq := ann.say("bob", "hello")
	w.check(ann.edit("bob", seq, "darn it"))
	w.check(bob.react("ann", seq, "+1"))
	s, err := ann.Stream(w.ctx(), address("bob"))
	w.check(err)
	w.write(s, "darn")
	bob.shows("typing | **** it(edited)[+1 1 own] | ****(open)")
	w.check(s.Close())
	hook.mu.Lock()
	w.same("questions", hook.asked, "[{  hello 0 false} {edit 1 darn it 0 false} {react 1 +1 0 false} "+
		"{   0 true} {append 2 darn 0 true} {append 2  4 false}]")
	hook.mu.Unlock()

	s, err = ann.Stream(w.ctx(), address("bob"))
	w.check(err)
	w.write(s, "shorten")
	w.refused("a piece of another length", s.Close(), wire.Forbidden)
}
