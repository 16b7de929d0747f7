// Command bench compares Moldau with Apache Kafka under the same loads. It also measures the cost
// of acks at `sync` over many partitions, startup time, memory usage, and producer latency under
// attack.
//
//	make bench                               run all parts
//	make bench ARGS="-quick"                 run all parts with small amounts, as a smoke test
//	make bench ARGS="-only compare -scenarios lone,consume -rounds 5"
//
// docs/benchmarks/method.md describes the method. Each run is written to out/bench as one line of JSON.
// The tables go to standard output and to out/bench/*.txt, and their medians to out/bench/*.csv.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/moldau/moldau/bench/slowdisk"
)

func main() {
	err := command(os.Args[1:])
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func command(args []string) error {
	if len(args) == 1 && args[0] == slowdisk.ServeArgument {
		return slowdisk.Serve()
	}
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal terminates the process immediately
	return run(ctx, o)
}
