// Package scenario runs the scenarios in testdata/scenarios against the driver of an SDK. It starts
// real nodes, and gives each client a proxy that reads its frames and injects faults.
// testdata/scenarios/README.md describes drivers and the language of the files.
package scenario

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/testdata/kit/child"
	"imroute/testdata/kit/driver"
)

const (
	parallel    = 12               // scenarios at a time, beside those with their own cluster
	defaultWait = time.Minute      // for one step
	withoutWait = 10 * time.Second // for one step after a "without", where a failure is expected
	closeWait   = 5 * time.Second
	portsKept   = 15 * time.Second // after a generated scenario
)

// Config says what to run.
type Config struct {
	Imctl  string         // path of the program that the nodes run
	Dir    string         // folder with the files PROFILE/NAME.txt
	Driver []string       // the driver's command and its arguments
	Stderr io.Writer      // gets the driver's logs; nil: they are discarded
	Match  *regexp.Regexp // selects scenarios by PROFILE/NAME; nil: all
	Wait   time.Duration  // for one step; 0: a minute

	Seeds  []uint64      // runs the scenarios that are generated from these, in place of those in Dir
	File   string        // runs this scenario, in place of those in Dir
	Shrink time.Duration // for shrinking the first seed that fails a check; 0: it is not shrunk

	// Without puts the lines "without" in force, which take a scenario's rule away from the client.
	// A scenario then succeeds if one of the steps after such a line fails.
	Without bool
}

func (cfg Config) scripts() (scripts []*script, err error) {
	if cfg.File != "" {
		text, err := os.ReadFile(cfg.File)
		if err != nil {
			return nil, err
		}
		s, err := parseSingle(cfg.File, string(text))
		return []*script{s}, err
	}
	for _, seed := range cfg.Seeds {
		s, err := parseSingle(fmt.Sprint("seed/", seed), Generate(seed))
		if err != nil {
			return nil, err
		}
		scripts = append(scripts, s)
	}
	if len(scripts) == 0 {
		scripts, err = load(cfg.Dir)
	}
	return slices.DeleteFunc(scripts, func(s *script) bool { return cfg.Match != nil && !cfg.Match.MatchString(s.name) }), err
}

// Result is the outcome of one scenario.
type Result struct {
	Name    string   // PROFILE/NAME
	Lacks   []string // what the driver does not offer. Unless this is empty, the scenario was skipped
	Err     error    // has the line that failed, and the frames and events before it
	Noticed string   // with Config.Without: the line that failed as expected, and why
	Took    time.Duration

	line   int    // of the step that failed
	aspect string // of the difference, if that step is a check
}

// runner holds what the scenarios of one Run share.
type runner struct {
	cfg    Config
	driver *driver.Process
	shared func() (*cluster, error)
	runs   atomic.Int64 // numbers the tenants

	mu       sync.Mutex
	cleanUps []func()
}

// Run runs the scenarios in parallel, and calls report after each, one call at a time. The error is
// about the run as a whole; a failed scenario is only reported.
func Run(ctx context.Context, cfg Config, report func(Result)) error {
	scripts, err := cfg.scripts()
	if err != nil {
		return err
	}
	if cfg.Wait == 0 {
		cfg.Wait = defaultWait
	}
	r := &runner{cfg: cfg}
	if len(cfg.Driver) == 0 {
		return errors.New("name the command that starts the driver")
	}
	cmd := exec.Command(cfg.Driver[0], cfg.Driver[1:]...)
	cmd.Stderr, cmd.SysProcAttr = cfg.Stderr, child.Attr()
	if r.driver, err = driver.Start(ctx, cmd); err != nil {
		return err
	}
	defer r.stop()
	if !slices.ContainsFunc(scripts, func(s *script) bool { return len(r.driver.Lacks(s.needs)) == 0 }) {
		return fmt.Errorf("none of %d selected scenarios fits a driver that offers %v", len(scripts), r.driver.Offers)
	}
	ctx = r.driver.Broken
	r.shared = sync.OnceValues(func() (*cluster, error) {
		c, err := startCluster(ctx, cfg.Imctl, longLease)
		if err == nil {
			r.later(c.stop)
		}
		return c, err
	})
	r.runAll(ctx, scripts, report)
	return context.Cause(ctx)
}

func (r *runner) runAll(ctx context.Context, scripts []*script, report func(Result)) {
	var reporting sync.Mutex
	var shrink func() // runs last, when the machine is less busy
	run := func(s *script) {
		if ctx.Err() != nil {
			return
		}
		result := r.run(ctx, s, r.cfg.Wait)
		reporting.Lock()
		defer reporting.Unlock()
		if shrink == nil && result.aspect != "" && r.generated() && r.cfg.Shrink > 0 {
			shrink = func() { report(r.shrink(ctx, s, result)) }
		} else {
			report(result)
		}
	}
	// A large payload stalls the driver, which would look like silence to the clients of other scenarios.
	comesLast := func(s *script) bool { return s.has("max-payload") }
	beginsFirst := func(s *script) bool { return s.needsOwnCluster() && !r.generated() && !comesLast(s) }
	var alone sync.WaitGroup // these take longest, so they begin first
	for _, s := range scripts {
		if beginsFirst(s) {
			alone.Go(func() { run(s) })
		}
	}
	var sharing errgroup.Group
	sharing.SetLimit(parallel)
	if r.cfg.Without { // most scenarios only wait then
		sharing.SetLimit(2 * parallel)
	}
	for _, s := range scripts {
		if !beginsFirst(s) && !comesLast(s) {
			sharing.Go(func() error { run(s); return nil })
		}
	}
	_ = sharing.Wait() // the results have the errors
	alone.Wait()
	for _, s := range scripts {
		if comesLast(s) {
			run(s)
		}
	}
	if shrink != nil {
		shrink()
	}
}

func (r *runner) generated() bool { return len(r.cfg.Seeds) > 0 }

// later calls cleanUp after the driver has stopped. Until then a proxy keeps its ports, so that a
// client that was not closed cannot reach another scenario.
func (r *runner) later(cleanUp func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cleanUps = append(r.cleanUps, cleanUp)
}

func (r *runner) stop() {
	r.driver.Stop()
	for _, cleanUp := range slices.Backward(r.cleanUps) {
		cleanUp()
	}
}

func (r *runner) clusterFor(ctx context.Context, s *script) (*cluster, error) {
	switch {
	case s.has("kill"):
		return startCluster(ctx, r.cfg.Imctl, shortLease, s.nodeFlags()...)
	case s.needsOwnCluster():
		return startCluster(ctx, r.cfg.Imctl, longLease, s.nodeFlags()...)
	}
	return r.shared()
}

func (r *runner) run(ctx context.Context, s *script, wait time.Duration) Result {
	result := Result{Name: s.name, Lacks: r.driver.Lacks(s.needs)}
	if len(result.Lacks) > 0 {
		return result
	}
	c, err := r.clusterFor(ctx, s)
	if err != nil {
		result.Err = err
		return result
	}
	if s.needsOwnCluster() {
		defer c.stop()
	}
	ctx, end := context.WithCancel(ctx)
	defer end()
	e := &execution{
		script: s, tenant: fmt.Sprint("scenario-", r.runs.Add(1)), cluster: c, driver: r.driver,
		journal: newJournal(), ctx: ctx, clients: map[string]*client{}, vars: fields{}, banned: map[string]bool{},
		sent: &sentTexts{seqs: map[string][]int{}, refused: map[string]bool{}, deleted: map[string]bool{}, waiting: map[sendID]string{}},
	}
	if slices.Contains(s.needs, "kinds") {
		e.tenant = "" // only the default tenant has kinds, so these scenarios choose ids of their own
	}
	result.Noticed, result.Err = r.runSteps(ctx, e, wait)
	if result.Err != nil {
		var who string
		if found, ok := errors.AsType[*difference](result.Err); ok {
			who, result.aspect, result.line = found.who, found.aspect, e.line
		}
		result.Err = fmt.Errorf("%w\n%s", result.Err, e.journal.last(who))
	}
	result.Took = time.Since(e.journal.began)

	closing, cancel := context.WithTimeout(ctx, closeWait)
	defer cancel()
	e.closeClients(closing)
	for _, c := range e.all {
		r.driver.Forget(c.handle)
		closeProxy := sync.OnceFunc(c.close)
		r.later(closeProxy)
		if r.generated() { // thousands of seeds would use up the ports
			time.AfterFunc(portsKept, closeProxy)
		}
	}
	return result
}

func (r *runner) runSteps(ctx context.Context, e *execution, wait time.Duration) (noticed string, err error) {
	lacking := false
	for _, s := range e.script.steps {
		if s.verb == "without" {
			if !r.cfg.Without {
				continue
			}
			wait, lacking = min(wait, withoutWait), true
		}
		bounded, cancel := context.WithTimeoutCause(ctx, wait, fmt.Errorf("waited for %v", wait))
		e.line = s.line
		err := e.do(bounded, s)
		cancel()
		if err == nil {
			continue
		}
		if err = e.script.errorAt(s, err); lacking && ctx.Err() == nil {
			return err.Error(), nil
		}
		return "", err
	}
	if r.cfg.Without {
		return "", fmt.Errorf("%s passes with a client that lacks its rule", e.script.path)
	}
	if s := e.unfired(ctx, wait); s != nil {
		return "", e.script.errorAt(*s, errors.New("no such frame has passed"))
	}
	return "", nil
}

func (s *script) errorAt(at step, err error) error {
	return fmt.Errorf("%s:%d: %.200s: %w", s.path, at.line, at.text, err)
}

// String returns one line, and for a failure its details.
func (r Result) String() string {
	switch {
	case len(r.Lacks) > 0:
		return fmt.Sprintf("skip  %s: needs %s", r.Name, strings.Join(r.Lacks, ", "))
	case r.Err != nil:
		return fmt.Sprintf("FAIL  %s\n%v\n", r.Name, r.Err)
	case r.Noticed != "":
		return fmt.Sprintf("ok    %s fails at %s", r.Name, r.Noticed)
	}
	return fmt.Sprintf("ok    %s (%.1fs)", r.Name, r.Took.Seconds())
}
