package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenario"
)

// parse reads the parameters. Its errors list the valid values.
func parse(getenv func(string) string) (o harness.Options, err error) {
	number := func(name string, bits int) uint64 {
		text := strings.TrimSpace(getenv(name))
		n, convErr := strconv.ParseUint(text, 10, bits)
		if convErr != nil && err == nil {
			err = fmt.Errorf("%s=%q: must be a decimal number of at most %d bits", name, text, bits)
		}
		return n
	}
	o.Seed = number("SIM_SEED", 64)
	o.Duration = time.Duration(number("SIM_DURATION_MS", 40)) * time.Millisecond
	o.EventsMax = int64(number("SIM_EVENTS_MAX", 63))
	o.ReadsMax = int64(number("SIM_READS_MAX", 63))
	if err != nil {
		return o, err
	}
	o.Timebase = simcore.ProcessTime{}
	if o.Scenario, err = scenario.Find(strings.TrimSpace(getenv("SIM_SCENARIO"))); err != nil {
		return o, err
	}
	changes, err := scenario.ParseOptions(getenv("SIM_OPTIONS"))
	o.Aim = changes.Aim
	o.Bounds = changes.Bounds
	if err == nil && changes.Without != 0 && !guard.Switches {
		err = errors.New("cannot disable rules in a guest that was built without the explore tag")
	}
	o.Checks = changes.Checks
	o.Faults, o.Without, o.Schedule, o.Reduction = changes.Faults, changes.Without, changes.Schedule, changes.Reduction
	return o, err
}
