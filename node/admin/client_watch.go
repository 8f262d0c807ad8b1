package admin

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"time"

	"imroute/mesh/wire"
)

// errStreamEnded is the cause of an unavailable error after EventEnd.
var errStreamEnded = errors.New("the node ended the watch")

// WatchRoutes calls f for each event of the first node that answers, except heartbeats and the end.
// It always returns an error: when ctx ends, when f fails, and when the response ends or is silent
// for too long.
//
// The caller may call again. Each watch begins with EventResync, because events may have been
// missed.
func (c *Client) WatchRoutes(ctx context.Context, q WatchQuery, f func(RouteEvent) error) error {
	path := withQuery("/v1/routes/watch", "tenant", q.Tenant, "client", q.Client, "prefix", q.Prefix)
	return follow(ctx, c, path, func(ev *RouteEvent) (string, string, Status) { return ev.Event, ev.Reason, ev.Status }, f)
}

// Trace calls f for each step of the messages from and to a client, until the time of q is over.
// Its errors are those of WatchRoutes. After another call, steps in between are missing.
func (c *Client) Trace(ctx context.Context, q TraceQuery, f func(TraceStep) error) error {
	path := withQuery("/v1/trace", "client", q.Client.ID, "tenant", q.Client.Tenant, "seconds", seconds(q.For))
	return follow(ctx, c, path, func(s *TraceStep) (string, string, Status) { return s.Event, s.Reason, s.Status }, f)
}

// follow reads a stream of events. mark returns what a heartbeat or the last line consists of.
func follow[T any](ctx context.Context, c *Client, path string, mark func(*T) (event, reason string, status Status), f func(T) error) error {
	s, err := c.open(ctx, path)
	if err != nil {
		return err
	}
	defer s.Close()
	silence := time.AfterFunc(MaxSilence, func() { s.stop(context.DeadlineExceeded) })
	defer silence.Stop()
	lines := bufio.NewReaderSize(s.Body, 16<<10)
	for {
		line, err := readLine(lines)
		if err != nil {
			switch {
			case ctx.Err() != nil:
				return ctx.Err()
			case s.ctx.Err() != nil:
				return unreachable(s.from, context.Cause(s.ctx)) // silent for too long
			}
			return unreachable(s.from, err)
		}
		silence.Reset(MaxSilence)
		var ev T
		if err := json.Unmarshal(line, &ev); err != nil {
			return notOurs(s.from, err)
		}
		switch event, reason, status := mark(&ev); {
		case event == EventHeartbeat:
		// Another node would refuse the caller, too.
		case event == EventEnd && status == StatusUnauthorized:
			return Errorf(status, "%s ended the watch: %s", hostOf(s.from), reason).WithHint("%s", HintAPIKeys)
		case event == EventEnd:
			return &Error{
				Code: wire.ShuttingDown, Status: StatusUnavailable, Err: errStreamEnded,
				Text: hostOf(s.from) + " ended the watch: " + reason, Hint: "watch again, at another node",
			}
		default:
			if err := f(ev); err != nil {
				return err
			}
		}
	}
}

// stream is the answer of a call without a time limit.
type stream struct {
	*http.Response
	from string
	ctx  context.Context
	stop context.CancelCauseFunc // ends ctx
}

func (s *stream) Read(b []byte) (int, error) { return s.Body.Read(b) }

func (s *stream) Close() error {
	err := s.Body.Close()
	s.stop(nil)
	return err
}

// open asks for a stream. Only the beginning of the answer has a time limit.
func (c *Client) open(ctx context.Context, path string) (s *stream, err error) {
	err = c.each(ctx, call{method: http.MethodGet}, func(_ context.Context, base string) error {
		// The stream outlives the attempt, so it uses the caller's context.
		actx, cancel := context.WithCancelCause(ctx)
		waiting, answered := context.WithCancel(actx)
		inTime := make(chan bool, 1)
		go func() {
			late := c.overdue(waiting, base, path == backupPath)
			if late {
				cancel(context.DeadlineExceeded)
			}
			inTime <- !late
		}()
		r, err := c.send(actx, http.MethodGet, base, path, nil)
		answered()
		opened := <-inTime
		switch {
		case err == nil && opened && r.StatusCode == http.StatusOK:
			s = &stream{r, base, actx, cancel}
			return nil
		case err == nil && opened:
			raw, _ := io.ReadAll(io.LimitReader(r.Body, 64<<10)) // a part says more than nothing
			err = parseError(r.StatusCode, raw)
		case !opened && ctx.Err() == nil:
			err = unreachable(base, context.DeadlineExceeded)
		}
		if r != nil {
			_ = r.Body.Close()
		}
		cancel(nil)
		return err
	})
	return s, err
}

// overdue returns true once the beginning of a stream is overdue, or false if ctx ends first. A long one
// may take LongCall while its node answers health checks.
func (c *Client) overdue(ctx context.Context, base string, long bool) bool {
	limit := min(c.cfg.Timeout, MaxSilence)
	for end := time.Now().Add(LongCall); time.Now().Before(end); {
		turn, cancel := context.WithTimeout(ctx, limit)
		goesOn := false
		if long && sleep(turn, limit/2) { // most backups begin sooner
			_, err := c.clusterOf(turn, base)
			goesOn = err == nil
		}
		<-turn.Done()
		cancel()
		if ctx.Err() != nil || !goesOn {
			break
		}
	}
	return ctx.Err() == nil
}

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// MaxSilence is how long a watch may be silent before it counts as broken. Heartbeats are far more
// frequent.
const MaxSilence = 20 * time.Second

// readLine reads one line of bounded length.
func readLine(r *bufio.Reader) ([]byte, error) {
	line, err := r.ReadSlice('\n')
	if err == bufio.ErrBufferFull {
		return nil, errors.New("a line is too long")
	}
	if err == io.EOF {
		return nil, io.ErrUnexpectedEOF // the end has a line of its own
	}
	return line, err
}
