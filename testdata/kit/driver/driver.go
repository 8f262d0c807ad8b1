// Package driver controls the clients of an SDK through the program that testdata/scenarios/README.md describes.
package driver

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"
)

const (
	startTimeout = 3 * time.Minute // it may compile itself first
	writeTimeout = time.Minute
	exitTimeout  = 5 * time.Second

	// MaxLine is the most bytes of a line.
	MaxLine = 64 << 20
)

// Fields is a command, an answer or an event. The numbers of the last two are json.Number.
type Fields = map[string]any

// Process is a running driver. Several goroutines may call it.
type Process struct {
	Offers []any
	Broken context.Context // ends with the driver's output, or at a wrong line

	cmd   *exec.Cmd
	input *os.File
	read  chan struct{} // closed when readAll has returned

	writing sync.Mutex

	mu       sync.Mutex
	counter  int
	handlers map[string]func(Fields) // of answers by their id, and of events by their "who"
}

// Start runs cmd, and returns when the driver has said what it offers.
func Start(ctx context.Context, cmd *exec.Cmd) (*Process, error) {
	d := &Process{cmd: cmd, read: make(chan struct{}), handlers: map[string]func(Fields){}}
	stdin, input, err := os.Pipe() // unlike StdinPipe, it has deadlines
	if err != nil {
		return nil, err
	}
	defer stdin.Close() // the driver has its own copy
	d.input, d.cmd.Stdin, d.cmd.WaitDelay = input, stdin, exitTimeout
	output, err := d.cmd.StdoutPipe()
	if err == nil {
		err = d.cmd.Start()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("starting the driver: %w", err), input.Close())
	}
	broken, fail := context.WithCancelCause(ctx)
	d.Broken = broken
	greeting := make(chan Fields, 1)
	go func() {
		defer close(d.read)
		fail(d.readAll(output, greeting))
	}()
	select {
	case first := <-greeting:
		if d.Offers, _ = first["offers"].([]any); len(d.Offers) > 0 {
			return d, nil
		}
		err = fmt.Errorf(`the driver's first line is %s: want one like {"offers":["core"]}`, encode(first))
	case <-broken.Done():
		err = context.Cause(broken)
	case <-time.After(startTimeout):
		err = errors.New("the driver has not said what it offers: does it flush its output?")
	}
	d.Stop()
	return nil, err
}

func (d *Process) readAll(output io.Reader, greeting chan<- Fields) error {
	lines := bufio.NewScanner(output)
	lines.Buffer(nil, MaxLine)
	for first := true; lines.Scan(); first = false {
		var f Fields
		decoder := json.NewDecoder(bytes.NewReader(lines.Bytes()))
		decoder.UseNumber()
		if err := decoder.Decode(&f); err != nil {
			return fmt.Errorf("the driver wrote a line that is no JSON object; logs belong on standard error: %.200q", lines.Text())
		}
		if first {
			greeting <- f
			continue
		}
		key := fmt.Sprint(f["id"])
		if f["event"] != nil {
			key = fmt.Sprint(f["who"])
		}
		d.mu.Lock()
		handle := d.handlers[key]
		d.mu.Unlock()
		if handle == nil {
			return fmt.Errorf("the driver wrote a line that is neither the answer to a command nor the event of a client: %.400s", lines.Text())
		}
		if f["event"] == nil {
			d.Forget(key)
		}
		handle(f)
	}
	return errors.Join(errors.New("the driver has exited"), lines.Err())
}

// Lacks returns those of needs that the driver does not offer.
func (d *Process) Lacks(needs []string) []string {
	return slices.DeleteFunc(slices.Clone(needs), func(need string) bool { return slices.Contains(d.Offers, any(need)) })
}

// Register returns a new name for the lines that handle gets.
func (d *Process) Register(prefix string, handle func(Fields)) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.counter++
	name := fmt.Sprint(prefix, d.counter)
	d.handlers[name] = handle
	return name
}

// Forget ignores the further lines for a name, so that a finished scenario takes no memory.
func (d *Process) Forget(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.handlers[name] = func(Fields) {}
}

// Send writes a command. answered runs on the goroutine that reads the driver's output.
func (d *Process) Send(command Fields, answered func(Fields)) error {
	command["id"] = json.Number(d.Register("", answered))
	d.writing.Lock()
	defer d.writing.Unlock()
	_ = d.input.SetWriteDeadline(time.Now().Add(writeTimeout)) // not every system has that for pipes
	if _, err := d.input.Write(append(encode(command), '\n')); err != nil {
		return fmt.Errorf("the driver takes no commands: %w", err)
	}
	return nil
}

func encode(f Fields) []byte {
	text, err := json.Marshal(f)
	if err != nil {
		panic(err) // commands have only JSON's types
	}
	return text
}

// Stop ends the driver's input, and kills the driver unless it exits soon.
func (d *Process) Stop() {
	_ = d.input.Close() // all commands are written
	select {
	case <-d.read:
	case <-time.After(exitTimeout):
	}
	_ = d.cmd.Process.Kill() // it may have exited
	_ = d.cmd.Wait()         // its exit code says nothing about the scenarios
	<-d.read
}
