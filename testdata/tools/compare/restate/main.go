// Command restate is the example docs/examples/counters as a service of Restate.
package main

import (
	"context"
	"flag"
	"log"
	"log/slog"
	"os"

	restate "github.com/restatedev/sdk-go"
	"github.com/restatedev/sdk-go/server"
)

var listen = flag.String("listen", "", "address at which Restate's nodes call the service")

// Counter is a virtual object, so the calls for one key run one at a time.
type Counter struct{}

const countKey = "count"

// Add returns the new count.
func (Counter) Add(ctx restate.ObjectContext) (int, error) {
	count, err := restate.Get[int](ctx, countKey)
	if err != nil {
		return 0, err
	}
	count++
	restate.Set(ctx, countKey, count)
	return count, nil
}

func main() {
	flag.Parse()
	warnings := slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}) // by default, each call is logged
	service := server.NewRestate().WithLogger(warnings, true).Bind(restate.Reflect(Counter{}))
	log.Fatal(service.Start(context.Background(), *listen))
}
