package model

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"imroute/raftfsm"
)

var update = flag.Bool("update", false, "write the file that TestAnswered compares with")

// answeredFile holds every small batch with its result. Package ownership runs the real code on the same
// file. So the model, which imitates the steps of ownership.Incarnation.answered, cannot differ from it.
const answeredFile = "../../routing/ownership/testdata/answered.txt"

// TestAnswered tries all batches of registrations of three sessions. It includes an open session
// before the batch, a Revoke that arrives in between, and a session that ends in between. -update
// writes the file anew.
func TestAnswered(t *testing.T) {
	var all strings.Builder
	all.WriteString(`# Every small batch of registrations, and how it ends. Written by TestAnswered with -update.
#
# open    session 1 is open under epoch 1 before the batch
# revoke  while the batch is in flight, a Revoke gives up all epochs to this one; 0: there is none
# end     while the batch is in flight, this session ends; 0: none
# batch   for each session: o registered, h held by another node, - not in the batch.
#         Epochs begin at 2.
#
# After the colon, for each session: the epoch that it was opened under, x if it was closed, and ! if
# it owns the id in the end. Then the epochs that are unregistered.
`)
	for _, before := range []bool{false, true} {
		for revoked := range uint8(5) {
			for ended := range sid(sessionCount + 1) {
				for code := range pow(3, sessionCount) {
					batch := string([]byte{"-oh"[code%3], "-oh"[code/3%3], "-oh"[code/9]})
					if batch == "---" || before && batch[0] != '-' {
						continue
					}
					result := answered(before, revoked, ended, batch)
					line := fmt.Sprintf("open=%-5v revoke=%d end=%d batch=%s:%s\n", before, revoked, ended, batch, result)
					if want := expectedOwner(before, revoked, ended, batch); !slices.Equal(owners(result), want) {
						t.Fatalf("want the owners %v in %s", want, line)
					}
					all.WriteString(line)
				}
			}
		}
	}
	if *update {
		if err := os.WriteFile(answeredFile, []byte(all.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(answeredFile)
	if err != nil {
		t.Fatal(err)
	}
	got := strings.SplitAfter(all.String(), "\n")
	for i, line := range strings.SplitAfter(string(want), "\n") {
		if i >= len(got) || got[i] != line {
			t.Fatalf("line %d of %s is %q; the model says %q", i+1, answeredFile, line, strings.Join(got[min(i, len(got)):min(i+1, len(got))], ""))
		}
	}
}

// expectedOwner states who owns the id after a batch, so that -update cannot record another owner. It is the session
// with the last epoch, unless that epoch was revoked or the session has ended. The form is that of owners.
func expectedOwner(before bool, revoked uint8, ended sid, batch string) []string {
	session, epoch := strings.LastIndex(batch, "o")+1, 1+strings.Count(batch, "o")
	if session == 0 && before {
		session = 1
	}
	if session == 0 || epoch <= int(revoked) || session == int(ended) {
		return nil
	}
	return []string{fmt.Sprintf("session %d: %d!", session, epoch)}
}

// owners returns the sessions that own the id in a result of answered.
func owners(result string) (all []string) {
	for i, state := range strings.Fields(result) {
		if strings.Contains(state, "!") {
			all = append(all, fmt.Sprintf("session %d: %s", i+1, state))
		}
	}
	return all
}

// answered answers a batch of registrations. batch has one letter for each session:
//
//   - no registration
//     o  the registration was agreed
//     h  another node holds the id
func answered(before bool, revoked uint8, ended sid, batch string) string {
	var ops []uint8
	var results []opAnswer
	for i, outcome := range batch {
		s, epoch := sid(i+1), uint8(2+strings.Count(batch[:i], "o"))
		switch outcome {
		case 'o':
			results = append(results, opAnswer{code: uint8(raftfsm.OpOK), epoch: epoch})
		case 'h':
			results = append(results, opAnswer{code: uint8(raftfsm.OpHeld), epoch: 1, node: nodeB, inc: 1})
		default:
			continue
		}
		ops = append(ops, registerOp(s, 0))
	}
	m := &model{book: newSeatBook(allRules), logs: newLogBook(allRules, false)}
	var w world
	x := &w.nodes[nodeA]
	x.phase, x.inc, x.inflight, x.seq, x.told = living, 1, true, 1, 1
	begin := func(s sid) {
		x.seat = m.book.do(seatCall{id: x.seat, fn: seatBegin, s: s}).id
		w.sess[s-1] = sessState{stage: registering, gate: gateInside, inc: 1}
	}
	for s := range w.sess {
		w.sess[s].gate = gateInside
		w.sess[s].inc = 1
	}
	join := func() {
		for s := sid(1); s <= sessionCount; s++ {
			m.join(&w, s)
		}
	}
	if before {
		begin(1)
		x.seat = m.book.do(seatCall{id: x.seat, fn: seatLearn, s: 1, epoch: 1}).id
		w.sess[0] = sessState{stage: welcomed, gate: gateInside, opened: true, inc: 1, epoch: 1}
	}
	copy(x.ops[:], ops)
	copy(x.results[:], results)
	for _, op := range ops {
		begin(opSession(op))
	}
	if revoked != 0 {
		a := m.book.do(seatCall{id: x.seat, fn: seatRevoke, epoch: revoked, inflight: 1})
		x.seat = a.id
		for s := sid(1); s <= sessionCount; s++ {
			if a.close&setOf(s) != 0 {
				m.close(&w, s)
			}
		}
		join()
	}
	if ended != 0 {
		m.close(&w, ended)
		join()
		m.closed(&w, ended)
	}
	for x.told != 0 {
		m.tell(&w, nodeA)
		join()
	}
	var out strings.Builder
	for i, z := range w.sess {
		fmt.Fprintf(&out, " %d", z.epoch)
		if z.gate != gateInside {
			out.WriteString("x")
		}
		for epoch := uint8(1); epoch < 8; epoch++ {
			if m.book.finds(x.seat, sid(i+1), epoch) {
				out.WriteString("!")
			}
		}
	}
	for _, op := range x.queue {
		if op != 0 {
			fmt.Fprintf(&out, " -%d", op)
		}
	}
	return out.String()
}
