// Command figures runs the commands in the table of logins, idle connections and failover, and
// writes the results into that table. "make figures" runs it.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"slices"
	"strings"

	"imroute/cli/bench"
)

const tableHead = "| `imctl bench` | per second | p50 | p99 | also measured |"

func main() {
	log.SetFlags(0)
	if len(os.Args) != 3 {
		log.Fatal("usage: figures IMCTL PAGE")
	}
	if err := update(os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

// update leaves the page as it is if a measurement fails.
func update(imctl, page string) error {
	text, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	lines := strings.Split(string(text), "\n")
	head := slices.Index(lines, tableHead)
	if head < 0 {
		return fmt.Errorf("%s lacks the table %s", page, tableHead)
	}
	for i := head + 2; i < len(lines) && strings.HasPrefix(lines[i], "| `"); i++ {
		args := strings.Split(lines[i], "`")[1]
		r, err := measure(imctl, args)
		if err != nil {
			return fmt.Errorf("imctl bench %s: %w", args, err)
		}
		lines[i] = fmt.Sprintf("| `%s` | %s | %s | %s | %s |", args, number(r.Rate), millis(r.P50), millis(r.P99), details(args, r))
		fmt.Println(lines[i])
	}
	return os.WriteFile(page, []byte(strings.Join(lines, "\n")), 0o644)
}

func measure(imctl, args string) (r bench.Result, err error) {
	cmd := exec.Command(imctl, strings.Fields("bench "+args+" --output json")...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &r)
	}
	return r, err
}

// details leaves out the processor time of logins and of idle WebSocket clients. The manual has medians
// of those, and one quantity has one figure.
func details(args string, r bench.Result) string {
	switch {
	case args == "login":
		return ""
	case r.Idle != nil:
		memory := fmt.Sprintf("%.1f KiB per connection on top of %d MiB", float64(r.Idle.PerConn)/1024, r.Idle.RSSBefore>>20)
		if strings.Contains(args, "--transport ws") {
			return memory
		}
		return fmt.Sprintf("%s; idle nodes use %d ms of CPU per second", memory, r.Idle.NodesCPUMS)
	case r.Failover != nil:
		return fmt.Sprintf("all routed again after %.1f s; the p99 of other clients' messages goes from %s to %s meanwhile",
			float64(r.Failover.AllRoutedMS)/1000, millis(r.Failover.BeforeP99), millis(r.Failover.MeanwhileP99))
	}
	return fmt.Sprintf("CPU µs: %.1f in the nodes + %.1f in the generator", r.ServerCPU, r.LoadCPU)
}

func millis(micros float64) string { return number(micros/1000) + " ms" }

// number rounds x, and separates its thousands.
func number(x float64) string {
	text := fmt.Sprintf("%.0f", x)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
