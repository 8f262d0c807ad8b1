package faults

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"imroute/mesh/wire"
)

// routeOp is one operation on a client's route: a successful registration or a linearizable
// read.
type routeOp struct {
	set   int        // 1-based position among this client's registrations by epoch; 0: a read
	epoch wire.Epoch // epoch that was registered or read; a read of 0 found no route
	reads int        // for a registration: number of reads that found its epoch
	until int64      // for a read: time of its return
	what  string
}

// routeState is the row of one client in a table with a single copy.
type routeState struct {
	last  int        // number of registrations so far
	now   wire.Epoch // 0: no route
	reads int        // reads that must still find the route
}

// routeModel is the sequential specification of one client's route. Two facts from the history
// shorten the search:
//
//   - Epochs only rise, so the order of the registrations is known.
//   - A lost route never returns, so a route lasts until every read that found it has run.
//
// gone gives the time from which each route may have ended without a journal entry. The route
// ends in the model when a read finds no route.
func routeModel(gone map[wire.Epoch]time.Duration) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return routeState{} },
		Step: func(state, input, _ any) (bool, any) {
			s, op := state.(routeState), input.(routeOp)
			switch {
			case op.set != 0:
				return op.set == s.last+1 && s.reads == 0, routeState{op.set, op.epoch, op.reads}
			case op.epoch == 0 && s.now != 0:
				at, may := gone[s.now]
				return may && s.reads == 0 && op.until >= int64(at), routeState{last: s.last}
			case op.epoch != 0:
				s.reads--
			}
			return s.now == op.epoch, s
		},
		DescribeOperation: func(input, _ any) string { return input.(routeOp).what },
	}
}

const linearizableWait = 2 * time.Second

// checkRoutes (G1, G4): registrations and linearizable reads of a client behave as on one copy.
// Look-ups are reads, and so are sends with the answer `offline`.
//
// The owner's journal shows a registration, which took effect between dialling and opening. If
// no owner opened the session and only a read saw its epoch, the registration may have happened
// at any time before that read.
//
// A route may end without a journal entry once its owner fenced it, lost its lease or was ended.
func checkRoutes(e *Evidence) []string {
	byClient, _ := tenures(e)
	reads := map[string][]porcupine.Operation{}
	found := map[string]map[wire.Epoch]bool{}
	read := func(client string, epoch wire.Epoch, what string, call, ret time.Duration) {
		reads[client] = append(reads[client], porcupine.Operation{Input: routeOp{epoch: epoch, until: int64(ret), what: what}, Call: int64(call), Return: int64(ret)})
		if found[client] == nil {
			found[client] = map[wire.Epoch]bool{}
		}
		found[client][epoch] = epoch != 0
	}
	for _, l := range e.History.Lookups {
		read(l.Client, l.Epoch, fmt.Sprintf("a look-up at %s finds epoch %d", l.Asked, l.Epoch), l.Call, l.Return)
	}
	refused := map[wire.MessageID]Refusal{}
	for _, r := range e.History.Refused {
		refused[r.ID] = r
	}
	for _, s := range e.History.Sends {
		if s.Ack != wire.AckNone && s.Return != 0 && s.Code == wire.Offline {
			read(s.To, 0, fmt.Sprintf("%v of %s hears offline", s.ID, s.From), s.Call, s.Return)
		}
		if r, ok := refused[s.ID]; ok && s.Ack == wire.AckNone && r.Code == wire.Offline {
			read(s.To, 0, fmt.Sprintf("%v of %s hears offline", s.ID, s.From), s.Call, r.At)
		}
	}
	dials := map[uint64]time.Duration{}
	for _, s := range e.History.SDKs {
		if s.Instance != 0 {
			dials[s.Instance] = s.Dial
		}
	}
	ends := earliestEnds(e)
	var out []string
	for _, client := range slices.Sorted(maps.Keys(reads)) {
		sets, gone := registrations(byClient[client], found[client], dials, ends)
		if wrong := routeConflict(sets, reads[client], gone); wrong != "" {
			out = append(out, client+": "+wrong)
			continue
		}
		count(sets, reads[client])
		ops := append(sets, telling(reads[client])...)
		// Unknown means that the search ran out of time. The one-pass decision has already
		// checked the history.
		if result, info := porcupine.CheckOperationsVerbose(routeModel(gone), ops, linearizableWait); result == porcupine.Illegal {
			out = append(out, fmt.Sprintf("%s: not linearizable. %s", client, explain(ops, info)))
		}
	}
	return out
}

// routeConflict checks in one pass a history that may be too long for a search. The order of the
// registrations is known. Only the time of each registration and of each route's end can vary.
//
// Early ends and late registrations leave the most room for reads that found no route. Reads
// that found the route limit both times. routeConflict returns "" if all reads fit.
func routeConflict(sets, reads []porcupine.Operation, gone map[wire.Epoch]time.Duration) string {
	type row struct {
		set, until  int64 // latest time of the registration, earliest time of the end
		what, first string
	}
	rows := make([]row, len(sets))
	place := map[wire.Epoch]int{}
	for i, op := range sets {
		in := op.Input.(routeOp)
		place[in.epoch] = i
		rows[i] = row{set: op.Return, until: math.MaxInt64, what: in.what}
		if at, ok := gone[in.epoch]; ok {
			rows[i].until = int64(at)
		}
	}
	lastRead := make([]int64, len(sets)) // latest call among the reads that found each route
	for _, r := range reads {
		in := r.Input.(routeOp)
		if i, ok := place[in.epoch]; ok {
			if r.Return < sets[i].Call {
				return fmt.Sprintf("%s [%v, %v] before it was registered at %v", in.what, time.Duration(r.Call), time.Duration(r.Return), time.Duration(sets[i].Call))
			}
			rows[i].set = min(rows[i].set, r.Return)
			if r.Call > lastRead[i] {
				lastRead[i], rows[i].first = r.Call, in.what
			}
		}
	}
	for i := len(rows) - 1; i >= 0; i-- {
		if i+1 < len(rows) {
			rows[i].set = min(rows[i].set, rows[i+1].set)
			if lastRead[i] > rows[i+1].set { // a takeover replaces the route, so reads of the old route end there
				return fmt.Sprintf("%s, asked at %v, after %s had been known at %v", rows[i].first, time.Duration(lastRead[i]), rows[i+1].what, time.Duration(rows[i+1].set))
			}
		}
		if rows[i].until != math.MaxInt64 {
			rows[i].until = max(rows[i].until, lastRead[i])
		}
	}
	gaps := []gap{{0, math.MaxInt64, "it was never registered"}} // periods without a route
	earliest := int64(0)
	for i := range rows {
		if earliest = max(earliest, sets[i].Call); earliest > rows[i].set {
			return fmt.Sprintf("%s cannot have followed the registrations before it: not before %v, not after %v", rows[i].what, time.Duration(earliest), time.Duration(rows[i].set))
		}
		gaps[i].to = rows[i].set
		gaps = append(gaps, gap{max(rows[i].until, earliest), math.MaxInt64, rows[i].what})
	}
	for _, r := range reads {
		in := r.Input.(routeOp)
		if in.epoch != 0 || slices.ContainsFunc(gaps, func(g gap) bool {
			return g.from != math.MaxInt64 && max(g.from, r.Call) <= min(g.to, r.Return)
		}) {
			continue
		}
		i := len(gaps) - 1
		for i > 0 && gaps[i-1].to > r.Return {
			i--
		}
		return fmt.Sprintf("%s [%v, %v], but before that there was: %s, which cannot have ended before %v", in.what, time.Duration(r.Call), time.Duration(r.Return), gaps[i].after, time.Duration(gaps[i].from))
	}
	return ""
}

// gap is the longest possible period without a route between two registrations.
type gap struct {
	from, to int64
	after    string
}

// count stores in each registration how many of the given reads found its epoch.
func count(sets, reads []porcupine.Operation) {
	found := map[wire.Epoch]int{}
	for _, r := range telling(reads) {
		found[r.Input.(routeOp).epoch]++
	}
	for i := range sets {
		op := sets[i].Input.(routeOp)
		op.reads = found[op.epoch]
		sets[i].Input = op
	}
}

// telling removes redundant reads. A read is redundant if a shorter read within its time found
// the same route. Without this step, the many equal answers during an outage make the search too
// slow.
func telling(reads []porcupine.Operation) []porcupine.Operation {
	byEpoch := map[wire.Epoch][]porcupine.Operation{}
	for _, r := range reads {
		epoch := r.Input.(routeOp).epoch
		byEpoch[epoch] = append(byEpoch[epoch], r)
	}
	var out []porcupine.Operation
	for _, rs := range byEpoch {
		// Latest call first: a read is needed if it returned before every read that was called
		// later.
		slices.SortFunc(rs, func(a, b porcupine.Operation) int {
			return cmp.Or(cmp.Compare(b.Call, a.Call), cmp.Compare(a.Return, b.Return))
		})
		first := int64(math.MaxInt64)
		for _, r := range rs {
			if r.Return < first {
				first = r.Return
				out = append(out, r)
			}
		}
	}
	return out
}

// registrations returns the registrations of one client. Some come from the owners' journals, by
// rising epoch; the others are known only from reads. gone gives the time from which each route
// may have ended.
func registrations(ts []*tenure, found map[wire.Epoch]bool, dials map[uint64]time.Duration, ends map[life]time.Duration) ([]porcupine.Operation, map[wire.Epoch]time.Duration) {
	const forever = time.Duration(math.MaxInt64)
	gone := map[wire.Epoch]time.Duration{}
	var ops []porcupine.Operation
	known := map[wire.Epoch]bool{}
	for _, t := range ts {
		known[t.epoch] = true
		took := forever
		switch {
		case t.opened != 0:
			took = t.opened
		case t.fenced != 0:
			took = t.fenced // the owner accepted the session and closed it at once
		}
		began := min(dials[instanceOf(t.session)], took)
		ops = append(ops, porcupine.Operation{
			Input: routeOp{epoch: t.epoch, what: fmt.Sprintf("%s registers epoch %d", t.by.node, t.epoch)}, Call: int64(began), Return: int64(took),
		})
		if t.fenced != 0 {
			gone[t.epoch] = t.fenced
		}
		if at, ok := ends[t.by]; ok && (t.fenced == 0 || at < t.fenced) {
			gone[t.epoch] = at
		}
	}
	for epoch, is := range found {
		if is && !known[epoch] {
			ops = append(ops, porcupine.Operation{Input: routeOp{epoch: epoch, what: fmt.Sprintf("somebody registers epoch %d", epoch)}, Return: int64(forever)})
			gone[epoch] = 0
		}
	}
	slices.SortFunc(ops, func(a, b porcupine.Operation) int {
		return cmp.Compare(a.Input.(routeOp).epoch, b.Input.(routeOp).epoch)
	})
	for i := range ops {
		op := ops[i].Input.(routeOp)
		op.set = i + 1
		ops[i].Input = op
	}
	return ops, gone
}

// earliestEnds returns the time from which the table may have ended each incarnation without a
// journal entry. That is the first of three events: a gap in its lease coverage, the end of its
// process, or a journal entry that ends its lease.
func earliestEnds(e *Evidence) map[life]time.Duration {
	out := map[life]time.Duration{}
	note := func(l life, at time.Duration) {
		if old, ok := out[l]; !ok || at < old {
			out[l] = at
		}
	}
	for node, lines := range e.Journals {
		began := map[wire.Incarnation]time.Duration{}
		until := map[wire.Incarnation]time.Duration{}
		for _, l := range lines {
			inc := life{node, l.Incarnation}
			switch l.Event {
			case journalUp:
				began[l.Incarnation] = l.At
				// A new incarnation has no lease. The leader counts the first lease from the
				// NodeUp, and no client can register before that.
			case journalLease:
				if u := until[l.Incarnation]; u != 0 && l.Checked >= u {
					note(inc, u)
				}
				until[l.Incarnation] = max(until[l.Incarnation], l.Until)
			case journalDrop:
				note(inc, l.At)
			}
		}
		for inc, u := range until {
			note(life{node, inc}, u)
		}
		for inc, at := range began {
			for _, p := range e.History.Processes {
				if p.Node == node && p.At >= at && (p.What == ProcessKill || p.What == ProcessStop) {
					note(life{node, inc}, p.At)
					break
				}
			}
			for next, from := range began { // a NodeUp ends all earlier incarnations of the same node
				if next > inc {
					note(life{node, inc}, from)
				}
			}
		}
	}
	return out
}

// instanceOf returns the instance in the text of a wire.SessionID, or 0 for any other text.
func instanceOf(session string) uint64 {
	id, _, _ := strings.Cut(session, ".")
	n, err := wire.ParseNodeID(id) // an instance has the same sixteen digits as a node id
	if err != nil {
		return 0
	}
	return uint64(n)
}

// explain names the operations around the first one that the search could not place.
func explain(ops []porcupine.Operation, info porcupine.LinearizationInfo) string {
	var longest []int
	for _, part := range info.PartialLinearizations() {
		for _, seq := range part {
			if len(seq) > len(longest) {
				longest = seq
			}
		}
	}
	first := int64(math.MaxInt64) // return time of the first operation that the search could not place
	for i, op := range ops {
		if !slices.Contains(longest, i) {
			first = min(first, op.Return)
		}
	}
	var near []int
	for i, op := range ops {
		if op.Return >= first-int64(300*time.Millisecond) && op.Call <= first {
			near = append(near, i)
		}
	}
	slices.SortFunc(near, func(a, b int) int { return cmp.Compare(ops[a].Call, ops[b].Call) })
	near = near[max(len(near)-40, 0):]
	var text strings.Builder
	fmt.Fprintf(&text, "%d of %d operations can be ordered; around the first that cannot (marked ?):", len(longest), len(ops))
	for _, i := range near {
		mark := " "
		if !slices.Contains(longest, i) {
			mark = "?"
		}
		fmt.Fprintf(&text, "\n  %s [%v, %v] %s", mark, time.Duration(ops[i].Call), time.Duration(ops[i].Return), ops[i].Input.(routeOp).what)
	}
	return text.String()
}
