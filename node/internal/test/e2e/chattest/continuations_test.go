package chattest

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"imroute/node"
	"imroute/node/admin"
)

func TestContinuations(t *testing.T) {
	t.Parallel()
	inEachStore(t, 2, func(*node.Config) {}, stories{
		"go with their answer":    continuationsGoWithTheirAnswer,
		"far after their answer":  continuationsFarAfterTheirAnswer,
		"written during a recall": continuationsDuringARecall,
	})
}

// blank imports an empty message to bob.
func (w *world) blank(from string) uint64 {
	w.t.Helper()
	w.next++
	request := admin.ImportRequest{Tenant: w.tenant, Messages: []admin.ImportedMessage{imported(fmt.Sprint(w.next), from, "bob", "")}}
	r, err := w.Admin.Import(w.ctx(), request)
	w.check(err)
	return r.Messages[0].Seq
}

func (w *world) setData(seq uint64, format string, args ...any) error {
	return w.Admin.SetData(w.ctx(), w.ref("bot", "bob"), seq, admin.DataRequest{Data: admin.JSON(fmt.Sprintf(format, args...))})
}

func (w *world) fill(seq, answer uint64, text string) error {
	return w.setData(seq, `{"partsOf":"%d","partsLog":{"entries":[%q]}}`, answer, text)
}

// serves tells whether the feed, which has all messages and their data, has a text.
func (w *world) serves(text string) bool { return strings.Contains(w.feed(), text) }

func continuationsGoWithTheirAnswer(w *world) {
	bot, bob := w.device("bot"), w.device("bob")
	other := bot.say("bob", "another answer")
	w.check(w.fill(w.blank("bot"), other, "stays"))
	for way, recall := range map[string]func(uint64) error{
		"SDK":  func(seq uint64) error { return bot.Recall(w.ctx(), address("bob"), seq) },
		"HTTP": func(seq uint64) error { return w.Admin.Recall(w.ctx(), w.ref("bot", "bob"), seq) },
	} {
		answer := bot.say("bob", "answer")
		ofFormerAuthor, named, late := w.blank("bot"), w.blank("bot"), w.blank("bot")
		w.check(w.fill(ofFormerAuthor, answer, "secret"))
		w.check(w.fill(named, answer, "secret"))
		w.check(w.setData(answer, `{"partsLog":{"after":"%d"}}`, named))

		w.same("a reader's recall", statusOf(w.Admin.Recall(w.ctx(), w.ref("bob", "bot"), answer)), "forbidden")
		w.same("the parts after it", strings.Count(bob.history("bot"), "secret"), "2")
		w.check(recall(answer))
		w.same("a part after the recall", statusOf(w.fill(late, answer, "secret")), "not_found")
		if history := bob.history("bot"); strings.Contains(history, "secret") || w.serves("secret") || !w.serves("stays") {
			w.t.Errorf("after a recall through %s: %s", way, history)
		}
	}
}

func continuationsFarAfterTheirAnswer(w *world) {
	answer := w.open("bot", "bob", "answer")
	var chatter []admin.ImportedMessage
	for i := range 700 {
		chatter = append(chatter, imported(fmt.Sprint("chatter", i), "bob", "bot", "and?"))
	}
	w.imports(chatter...)
	w.check(w.fill(w.blank("bot"), answer, "secret"))
	w.check(w.Admin.Stop(w.ctx(), w.ref("bot", "bob"), answer))
	w.check(w.fill(w.blank("bot"), answer, "secret"))
	w.check(w.Admin.Recall(w.ctx(), w.ref("bot", "bob"), answer))
	w.same("the feed has a part", w.serves("secret"), "false")
}

func continuationsDuringARecall(w *world) {
	answer := w.open("bot", "bob", "answer")
	var blanks []uint64
	for range 40 {
		blanks = append(blanks, w.blank("bot"))
	}
	var all errgroup.Group
	all.SetLimit(4)
	for i, seq := range blanks {
		if i == len(blanks)/4 {
			all.Go(func() error { return w.Admin.Recall(w.ctx(), w.ref("bot", "bob"), answer) })
		}
		all.Go(func() error {
			if err := w.fill(seq, answer, "secret"); statusOf(err) != admin.StatusNotFound {
				return err
			}
			return nil
		})
	}
	w.check(all.Wait())
	w.same("the feed has a part", w.serves("secret"), "false")
}
