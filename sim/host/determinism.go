package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/moldau/moldau/sim/internal/pool"
)

// Defaults of `make sim-determinism`.
const (
	nativeSeeds, nativeTimes = 20, 50
	wasmSeeds, wasmTimes     = 5, 10
)

// runDeterminism runs a few seeds many times on both engines and compares their output byte for
// byte.
func runDeterminism(ctx context.Context, o *options, out io.Writer) (int, error) {
	status := exitOK
	for _, e := range []struct {
		engine       string
		seeds, times int
	}{{"native", nativeSeeds, nativeTimes}, {"wasm", wasmSeeds, wasmTimes}} {
		if o.engine != "" && o.engine != e.engine {
			continue
		}
		if o.times > 0 {
			e.times = o.times
		}
		r, err := newRunner(ctx, o, e.engine, out)
		if err != nil {
			return exitBroken, err
		}
		differing, err := r.repeat(ctx, o.seedsOr(seedsFrom(1, e.seeds)), e.times, out)
		r.close()
		if err != nil {
			return exitBroken, err
		}
		if differing > 0 {
			status = exitBroken
		}
	}
	return status, nil
}

// repeat runs each seed many times and returns the number of seeds whose runs differed.
func (r *runner) repeat(ctx context.Context, seeds []uint64, times int, out io.Writer) (differing int, err error) {
	began := time.Now()
	for i, seed := range seeds {
		j := job{seed: seed, scenario: r.o.scenarioOf(i, len(seeds)), duration: r.o.duration, options: r.o.guest}
		difference, err := r.repeatOne(ctx, j, times)
		if err != nil {
			return differing, err
		}
		if difference != "" {
			differing++
			fmt.Fprintf(out, "engine=%s scenario=%s seed=%d: differs in %s\n", r.guest.Engine, j.scenario, seed, difference)
		}
	}
	fmt.Fprintf(out, "engine=%s: %d seeds, %d runs each, %d seeds nondeterministic, %s\n",
		r.guest.Engine, len(seeds), times, differing, time.Since(began).Round(time.Second))
	return differing, nil
}

// scenarioOf returns the scenario for the i-th seed. Scenarios are ordered by kind, so a small
// number of seeds is spread evenly over the list.
func (o *options) scenarioOf(i, seeds int) string {
	all := len(o.scenarios)
	if seeds >= all {
		return o.scenarios[i%all].Name
	}
	return o.scenarios[i*all/seeds].Name
}

// repeatOne runs a job many times in parallel and describes the first difference from the first
// run.
func (r *runner) repeatOne(ctx context.Context, j job, times int) (difference string, err error) {
	first, err := r.once(ctx, j, 0)
	if err != nil {
		return "", err
	}
	if first.broken != "" {
		return "a broken run: " + first.broken, nil
	}
	defer os.Remove(first.result.Stdout)
	differences := make([]string, times-1)
	err = pool.Each(ctx, r.o.jobs, len(differences), func(ctx context.Context, _, i int) error {
		again, err := r.once(ctx, j, 1+i)
		if err != nil {
			return err
		}
		defer os.Remove(again.result.Stdout)
		if again.output.hash != first.output.hash {
			differences[i], err = firstDifference(first.result.Stdout, again.result.Stdout)
		}
		return err
	})
	return cmp.Or(differences...), err
}
