package scenario

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"

	"imroute/node/internal/test/kit/child"
)

const (
	driverStart = 3 * time.Minute // it may compile itself first
	driverExit  = 5 * time.Second
)

// driver is the process that controls the clients of an SDK. Several goroutines may call it.
type driver struct {
	cmd    *exec.Cmd
	input  *os.File
	offers []any
	broken context.Context // ends with the driver's output, or at a wrong line
	read   chan struct{}   // closed when readAll has returned

	writing sync.Mutex

	mu       sync.Mutex
	counter  int
	handlers map[string]func(fields) // of answers by their id, and of events by their "who"
}

func startDriver(ctx context.Context, command []string, stderr io.Writer) (*driver, error) {
	if len(command) == 0 {
		return nil, errors.New("name the command that starts the driver")
	}
	d := &driver{cmd: exec.Command(command[0], command[1:]...), read: make(chan struct{}), handlers: map[string]func(fields){}}
	stdin, input, err := os.Pipe() // unlike StdinPipe, it has deadlines
	if err != nil {
		return nil, err
	}
	defer stdin.Close() // the driver has its own copy
	d.input, d.cmd.Stdin, d.cmd.Stderr, d.cmd.WaitDelay = input, stdin, stderr, driverExit
	d.cmd.SysProcAttr = child.Attr()
	output, err := d.cmd.StdoutPipe()
	if err == nil {
		err = d.cmd.Start()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("starting the driver: %w", err), input.Close())
	}
	broken, fail := context.WithCancelCause(ctx)
	d.broken = broken
	greeting := make(chan fields, 1)
	go func() {
		defer close(d.read)
		fail(d.readAll(output, greeting))
	}()
	select {
	case first := <-greeting:
		if d.offers, _ = first["offers"].([]any); len(d.offers) > 0 {
			return d, nil
		}
		err = fmt.Errorf(`the driver's first line is %s: want one like {"offers":["core"]}`, describe(first))
	case <-broken.Done():
		err = context.Cause(broken)
	case <-time.After(driverStart):
		err = errors.New("the driver has not said what it offers: does it flush its output?")
	}
	d.stop()
	return nil, err
}

func (d *driver) readAll(output io.Reader, greeting chan<- fields) error {
	lines := bufio.NewScanner(output)
	lines.Buffer(nil, maxMessage)
	for first := true; lines.Scan(); first = false {
		f, err := decode(lines.Bytes())
		if err != nil {
			return fmt.Errorf("the driver wrote a line that is no JSON object; logs belong on standard error: %.200q", lines.Text())
		}
		if first {
			greeting <- f
			continue
		}
		key := plain(f["id"])
		if f["event"] != nil {
			key = plain(f["who"])
		}
		d.mu.Lock()
		handle := d.handlers[key]
		d.mu.Unlock()
		if handle == nil {
			return fmt.Errorf("the driver wrote a line that is neither the answer to a command nor the event of a client: %s", describe(f))
		}
		if f["event"] == nil {
			d.forget(key)
		}
		handle(f)
	}
	return errors.Join(errors.New("the driver has exited"), lines.Err())
}

// lacks returns those of needs that the driver does not offer.
func (d *driver) lacks(needs []string) []string {
	return slices.DeleteFunc(slices.Clone(needs), func(need string) bool { return slices.Contains(d.offers, any(need)) })
}

// register returns a new name for the lines that handle gets.
func (d *driver) register(prefix string, handle func(fields)) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.counter++
	name := fmt.Sprint(prefix, d.counter)
	d.handlers[name] = handle
	return name
}

// forget ignores the further lines for a name, so that a finished scenario takes no memory.
func (d *driver) forget(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.handlers[name] = func(fields) {}
}

// send writes a command. answered runs on the goroutine that reads the driver's output.
func (d *driver) send(command fields, answered func(fields)) error {
	command["id"] = integer(d.register("", answered))
	d.writing.Lock()
	defer d.writing.Unlock()
	_ = d.input.SetWriteDeadline(time.Now().Add(writeTimeout)) // not every system has that for pipes
	if _, err := d.input.Write(append(encode(command), '\n')); err != nil {
		return fmt.Errorf("the driver takes no commands: %w", err)
	}
	return nil
}

// stop ends the driver's input, and kills the driver unless it exits soon.
func (d *driver) stop() {
	_ = d.input.Close() // all commands are written
	select {
	case <-d.read:
	case <-time.After(driverExit):
	}
	_ = d.cmd.Process.Kill() // it may have exited
	_ = d.cmd.Wait()         // its exit code says nothing about the scenarios
	<-d.read
}
