package everything

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file changes the features of the scenario everything while it runs.

const (
	switchMax = 3 * time.Second        // for which a brief change lasts
	undoPause = 200 * time.Millisecond // between two attempts to undo it
)

// switcher is the operator who changes the cluster.
type switcher struct {
	*harness.Stage
	operator *operations.Operator
	undone   *restorer
}

// addSwitches adds the script that makes valid and invalid changes.
func (c *combination) addSwitches() {
	c.rejects(inputTopic, "no.such.setting", "1")
	undone := &restorer{}
	c.Undo = undone.undo
	c.AddUnrecorded(func(*rand.Rand, []*actor.Topic) []actor.Actor { return []actor.Actor{undone} })
	c.AddScript("switches", func(stage *harness.Stage) {
		s := &switcher{Stage: stage, operator: operations.NewOperator(stage.Env("switches"), draws.ClientTimeout), undone: undone}
		defer s.operator.Close()
		s.World.Trace("run", "features="+strings.Join(c.Chosen, ","))
		s.World.Trace("run", "settings: "+strings.Join(c.Settings, " "))
		for s.Next(s.Between(100*time.Millisecond, time.Second)) {
			s.mustReject(draws.OneOf(s.Rand, c.invalid...)(stage))
			if len(c.switches) > 0 {
				draws.OneOf(s.Rand, c.switches...)(s)
			}
		}
	})
}

// rejects adds a change of a topic that must be rejected at any time.
func (c *combination) rejects(topic int, pairs ...string) {
	c.invalid = append(c.invalid, func(s *harness.Stage) operations.Change { return s.TopicChange(topic, pairs...) })
}

// removal returns the change that deletes the values of another change.
func removal(c operations.Change) operations.Change {
	c.Values = maps.Clone(c.Values)
	for name := range c.Values { //det:ok entries are independent
		c.Values[name] = ""
	}
	return c
}

func (s *switcher) mustReject(c operations.Change) {
	c.Invalid = true
	if s.operator.Apply(c) == nil {
		s.World.Event(history.Event{Kind: history.EventFalseBelief, Node: history.Unknown, Name: "invalid-change: the controller has accepted the change of " + c.String()})
	}
}

// briefly makes a change, and undoes it a little later. It reports whether the change was acknowledged.
func (s *switcher) briefly(change, undo operations.Change) bool {
	if !slices.ContainsFunc(s.undone.changes, func(c operations.Change) bool { return c.String() == undo.String() }) {
		s.undone.changes = append(s.undone.changes, undo)
	}
	err := s.operator.Apply(change)
	s.World.Sleep(s.Between(0, switchMax), s.Stop)
	for s.operator.Apply(undo) != nil && s.World.Sleep(undoPause, s.Stop) {
	}
	return err == nil
}

// restartAll restarts the nodes that no fault holds, one at a time. It calls prepare, if that is not nil, for each node.
func (s *switcher) restartAll(prepare func(*world.Node)) {
	for _, n := range s.World.Nodes() {
		if prepare != nil {
			prepare(n)
		}
		if s.World.Sleep(undoPause, s.Stop) && !s.CrashesOne {
			stop := draws.Faults("stop")[0]
			stop.Strike(s.Injector.Site(stop.Name, n))
		}
	}
}

// restorer is a client that undoes all brief changes again after the heal. A request without a response may
// have taken effect after its undo.
type restorer struct{ changes []operations.Change }

// Run implements actor.Actor.
func (r *restorer) Run(env *actor.Env) {
	<-env.Calm
	env.Stop = make(chan struct{}) // the other clients can stop first, which would cancel each connection attempt
	r.undo(env)
}

func (r *restorer) undo(env *actor.Env) {
	operator := operations.NewOperator(env, draws.ClientTimeout)
	defer operator.Close()
	until := env.Clock.Mono().Add(harness.ProgressMax)
	for _, change := range slices.Backward(r.changes) {
		for err := operator.Apply(change); err != nil; err = operator.Apply(change) {
			if env.Clock.Mono() > until {
				env.Recorder.Fail(env.Name, fmt.Sprintf("cannot change %s after the heal: %v", change, err))
				return
			}
			env.Clock.Sleep(undoPause, nil)
		}
	}
}
