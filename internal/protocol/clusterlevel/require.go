package clusterlevel

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// UpgradeStep is the remedy for ErrTooOld.
const UpgradeStep = "upgrade the cluster to 0.5.0 and run 'moldau cluster finalize', " +
	"or stop all nodes and start them with this version"

// ErrTooOld matches the error of Require for a cluster that must be upgraded first.
var ErrTooOld = errors.New("the cluster level is too low")

// Require is like Read, but fails for a Moldau cluster whose level is lower than this binary needs.
// Such a cluster would ignore or reject what services and commands rely on. Apache Kafka has no level, and passes.
func Require(ctx context.Context, broker kmsg.Requestor) (State, error) {
	state, err := Read(ctx, broker)
	if err != nil || state.Allows(Version05) {
		return state, err
	}
	return State{}, fmt.Errorf("%w: it is %d, and this version needs %d; %s",
		ErrTooOld, *state.Level, Version05, UpgradeStep)
}
