package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/sim/internal/explore"
	"github.com/moldau/moldau/sim/internal/explore/transactions"
	"github.com/moldau/moldau/sim/internal/pool"
)

// runExplore searches the worlds of package explore. With -guards, it disables each rule of the
// contract in turn and prints the result.
func runExplore(ctx context.Context, o *options, out io.Writer) (int, error) {
	if o.guards {
		return runGuards(ctx, o, out)
	}
	worlds, err := pick(o.only, allWorlds(), func(w searchableWorld) string { return w.name })
	if err != nil {
		return exitBroken, err
	}
	var mu sync.Mutex // guards out and status
	status := exitOK
	fmt.Fprintln(out, "| world | states | depth | | brokers | controllers | healed | seconds |\n|---|---|---|---|---|---|---|---|")
	// An interruption is not an error: the table has what was searched until then.
	_ = pool.Each(ctx, o.jobs, len(worlds), func(ctx context.Context, _, i int) error {
		began := time.Now()
		r := worlds[i].search(o.search(ctx, &mu, out, began))
		mu.Lock()
		defer mu.Unlock()
		printWorld(out, &r, time.Since(began))
		if r.Wrong != "" {
			status = exitViolation
		}
		return nil
	})
	return status, nil
}

// searchableWorld is a replication world or a transaction world.
type searchableWorld struct {
	name   string
	search func(explore.Options) explore.Result
}

func allWorlds() (all []searchableWorld) {
	for _, w := range explore.Full() {
		all = append(all, searchableWorld{w.Name, func(o explore.Options) explore.Result { return explore.Explore(w, o) }})
	}
	for _, w := range transactions.Full() {
		all = append(all, searchableWorld{w.Name, func(o explore.Options) explore.Result { return transactions.Explore(w, o) }})
	}
	return all
}

func printWorld(out io.Writer, r *explore.Result, took time.Duration) {
	whole := "to this depth"
	if r.Complete {
		whole = "complete"
	}
	fmt.Fprintf(out, "| %s | %d | %d | %s | %d | %d | %d | %.0f |\n", r.World, r.States, r.Depth, whole, r.Parts[0], r.Parts[1], r.Healed, took.Seconds())
	if r.Wrong != "" {
		fmt.Fprintf(out, "%s, after %d steps:\n%s", r.Wrong, len(r.Steps), r.Trace)
	}
}

// pick returns the items that the semicolon-separated list only names, or all items if it is empty.
func pick[T any](only string, all []T, nameOf func(T) string) ([]T, error) {
	if only == "" {
		return all, nil
	}
	var names []string
	for _, item := range all {
		names = append(names, nameOf(item))
	}
	wanted := strings.Split(only, ";") // world names contain commas
	for _, name := range wanted {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("unknown name %q: expected one of %s", name, strings.Join(names, "; "))
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool { return !slices.Contains(wanted, nameOf(item)) }), nil
}

// search returns the options for one search. mu serializes the writes of concurrent searches to
// out.
func (o *options) search(ctx context.Context, mu *sync.Mutex, out io.Writer, began time.Time) explore.Options {
	return explore.Options{
		StatesMax: o.states, Heal: explore.HealCalm,
		Stop: func() bool { return ctx.Err() != nil || o.limit > 0 && time.Since(began) > o.limit },
		Progress: func(r explore.Result) {
			if o.progress {
				mu.Lock()
				defer mu.Unlock()
				fmt.Fprintf(out, "  %s: depth %d, %d states, %d in this level, %d brokers, %.0f s\n", r.World, r.Depth, r.States, r.Frontier, r.Parts[0], time.Since(began).Seconds())
			}
		},
	}
}

// runGuards disables each rule in turn. If that causes no violation and the rule has no stated
// reason for it, the worlds or the rules have a gap.
func runGuards(ctx context.Context, o *options, out io.Writer) (int, error) {
	guards, err := pick(o.only, explore.Guards(), func(g explore.Guarded) string { return g.Rule.String() })
	if err != nil {
		return exitBroken, err
	}
	if !guard.Switches {
		return exitBroken, fmt.Errorf("cannot disable rules: this binary was built without the explore tag")
	}
	status := exitOK
	for _, g := range guards {
		if ctx.Err() != nil {
			break
		}
		began := time.Now()
		bounds := o.search(ctx, new(sync.Mutex), out, began)
		bounds.Heal = explore.HealNone
		if g.Heal {
			bounds.Heal = explore.HealAll
		}
		r := explore.Explore(g.World, bounds)
		switch {
		case r.Wrong != "":
			fmt.Fprintf(out, "%s: %s, after %d steps (%d states, %.1f s)\n%s\n", g.Rule, r.Wrong, len(r.Steps), r.States, time.Since(began).Seconds(), r.Trace)
		case g.Idle != "":
			fmt.Fprintf(out, "%s: nothing in %d states (complete %t, %.1f s): %s\n\n", g.Rule, r.States, r.Complete, time.Since(began).Seconds(), g.Idle)
		default:
			fmt.Fprintf(out, "%s: NOTHING in %d states, depth %d (complete %t, %.1f s)\n\n", g.Rule, r.States, r.Depth, r.Complete, time.Since(began).Seconds())
			status = exitViolation
		}
	}
	return status, nil
}
