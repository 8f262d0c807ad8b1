package handler

import (
	"context"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/gateway"
	"imroute/node/internal/hooks/admission"
)

// hooked is the gateway's backend on a node with hooks. A node without any has no such layer, so
// hooks cost it nothing.
//
// While a frame of a session waits for a hook, all later frames that reach the backend wait after
// it. The methods of Clients then run on the goroutine of the session's queue, one at a time. So
// they check permissions after the hook has answered.
type hooked struct{ *Clients }

// Backend returns what the gateway calls for its sessions.
func (c *Clients) Backend() gateway.Backend {
	if c.Hooks == nil {
		return c
	}
	return hooked{c}
}

// queue returns the queue of a session, or nil.
func (h hooked) queue(s *gateway.Session) *admission.Queue {
	if a := stateOf(s); a.loggedIn() {
		return a.queue
	}
	return nil
}

// enqueue appends a step to the queue of a session. It returns false if there is no room.
func (h hooked) enqueue(s *gateway.Session, step *admission.Step) bool {
	q := h.queue(s)
	if q == nil {
		q = h.Hooks.NewQueue(func() bool { return h.mayStillAct(s) })
		stateOf(s).queue = q
	}
	return q.Add(step)
}

// mayStillAct tells whether waiting frames of a session may take effect. A client may send and hang
// up, but its frames must not follow those of its next session.
func (h hooked) mayStillAct(s *gateway.Session) bool {
	switch s.CloseCode() {
	case wire.None:
		return true
	case wire.Bye, wire.ConnectionLost:
		now, found := h.Table.Lookup(s.Client())
		return h.Policy.MayConnect(s.Client()) == nil && (!found || now.Epoch <= s.Epoch())
	}
	return false
}

// dropped returns the Drop of a frame. The frame counts against its tenant until it has an outcome.
func dropped(s *gateway.Session, id uint64) func() {
	return func() { s.Ended(id, wire.Outcome{Code: wire.Unknown, Text: "the session has ended"}) }
}

// inTurn carries out a frame that is no message, once earlier frames are done.
func (h hooked) inTurn(s *gateway.Session, id uint64, step *admission.Step) {
	if step.Ask == nil && h.queue(s).Idle() {
		step.Run()
		return
	}
	step.Urgent, step.Drop = true, dropped(s, id)
	if !h.enqueue(s, step) {
		s.Close(wire.Overloaded, "too many frames wait for the back end's decision")
		step.Drop()
	}
}

// joinStep returns a step that calls join if the hook allows it, and refuse otherwise.
func (h hooked) joinStep(s *gateway.Session, group string, keep bool, join func(), refuse func(*wire.Error)) *admission.Step {
	if !h.Policy.ScreensJoins(s) {
		return &admission.Step{Run: join}
	}
	var why *wire.Error
	return &admission.Step{
		Ask: func(ctx context.Context) { why = h.Policy.ScreenJoin(ctx, s, group, keep) },
		Run: func() {
			if why != nil {
				refuse(why)
				return
			}
			join()
		},
	}
}

func (h hooked) Join(s *gateway.Session, group string, id uint64) {
	h.inTurn(s, id, h.joinStep(s, group, false, func() { h.Clients.Join(s, group, id) }, joined(s, id)))
}

func (h hooked) Stored(s *gateway.Session, f *wire.Frame) {
	f = f.Clone()
	if f.Type.CarriesText() {
		h.speak(s, f)
		return
	}
	step := &admission.Step{Run: func() { h.Clients.Stored(s, f) }}
	if f.Type == wire.TypeJoin {
		refuse := func(why *wire.Error) { s.Ended(f.ID, wire.Outcome{Code: why.Code, Text: why.Text}) }
		step = h.joinStep(s, f.To, true, step.Run, refuse)
	}
	step.Bytes = wire.FrameSize(f)
	h.inTurn(s, f.ID, step)
}

func (h hooked) Leave(s *gateway.Session, group string, id uint64) {
	h.inTurn(s, id, &admission.Step{Run: func() { h.Clients.Leave(s, group, id) }})
}

func (h hooked) Serve(s *gateway.Session, service string, limit int, id uint64) {
	h.inTurn(s, id, &admission.Step{Run: func() { h.Clients.Serve(s, service, limit, id) }})
}

func (h hooked) Unserve(s *gateway.Session, service string, id uint64) {
	h.inTurn(s, id, &admission.Step{Run: func() { h.Clients.Unserve(s, service, id) }})
}

func (h hooked) Watch(s *gateway.Session, f *wire.Frame) {
	f = f.Clone()
	h.inTurn(s, f.ID, &admission.Step{Bytes: wire.FrameSize(f), Run: func() { h.Clients.Watch(s, f) }})
}

func (h hooked) Regranted(s *gateway.Session) {
	h.queue(s).Between(func() { h.Clients.Regranted(s) })
}

// Login asks about the groups that the login names. If the hook fails, so does the login: the client
// then tries again, whereas it would forget a group that was refused.
func (h hooked) Login(ctx context.Context, s *gateway.Session, f *wire.Frame, waiting func(time.Duration)) (wire.Epoch, error) {
	if len(f.Groups) == 0 || !h.Policy.ScreensJoins(s) {
		return h.Clients.Login(ctx, s, f, waiting)
	}
	named := f.Groups
	refusals := make([]*wire.Error, len(named))
	var wg sync.WaitGroup
	for i, group := range named {
		wg.Go(func() { refusals[i] = h.Policy.ScreenJoin(ctx, s, group, false) })
	}
	wg.Wait()
	login := *f
	login.Groups = nil
	for i, why := range refusals {
		switch {
		case why == nil:
			login.Groups = append(login.Groups, named[i])
		case why.Code == wire.Forbidden:
			s.Left(named[i], why.Code, why.Text)
		default:
			h.Registrations.Add(wire.Busy)
			return 0, &wire.Error{Code: wire.Busy, Text: why.Text}
		}
	}
	return h.Clients.Login(ctx, s, &login, waiting)
}

func (h hooked) Closed(s *gateway.Session) {
	if q := h.queue(s); q != nil {
		var grace time.Duration
		if h.mayStillAct(s) {
			grace = min(2*h.Hooks.Timeout(), h.CloseWait/2)
		}
		q.Close(grace)
	}
	h.Clients.Closed(s)
}
