package scenario

import (
	"math/rand/v2"

	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

type (
	// Scenario is a kind of run.
	Scenario = harness.Scenario
	// Draw holds the inputs from which a plan is drawn.
	Draw = harness.Draw
	// Plan describes one run.
	Plan = harness.Plan
	// Net describes the links between hosts in the absence of faults.
	Net = draws.Net
	// Stage gives a script access to the run.
	Stage = harness.Stage
	// Options configures a run.
	Options = harness.Options
	// Changes holds the options of a run other than the seed, scenario and duration.
	Changes = harness.Changes
	// Checks holds the options of the additional checks and clients.
	Checks = harness.Checks
	// Done holds the statistics of a completed run.
	Done = harness.Done
)

const (
	// CoreTag is the build tag of the core guest, which omits the scenarios with libraries.
	CoreTag = harness.CoreTag
	// StatePrefix starts the names of the rare states in Done.Marks.
	StatePrefix = harness.StatePrefix
)

// ErrBroken is wrapped by every error from Run. A broken run is inconclusive.
var ErrBroken = harness.ErrBroken

// Run executes one run. Any error wraps ErrBroken.
func Run(o Options) (Done, error) { return harness.Run(o) }

// ParseOptions parses space-separated key=value pairs. An error lists the valid keys or values.
func ParseOptions(text string) (Changes, error) { return harness.ParseOptions(text, checkFeatures) }

// OneOf draws one of the values.
func OneOf[T any](draw *rand.Rand, values ...T) T { return draws.OneOf(draw, values...) }

// Topics draws n topics with unlimited retention.
func Topics(draw *rand.Rand, n int) []workload.TopicSpec { return draws.Topics(draw, n) }

// Settings draws a broker's settings, with limits that are small enough to be reached in a run. It
// can be used as fault.Config.Resettle.
func Settings(draw *rand.Rand) world.Settings { return draws.Settings(draw) }
