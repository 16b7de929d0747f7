package rest

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/moldau/moldau/balancer/internal/policy"
	"github.com/moldau/moldau/internal/client/balance"
)

// operation describes what one endpoint plans.
type operation struct {
	// mark changes the brokers of the parameter brokerid, which it makes mandatory.
	mark func(*balance.Broker)
	// local limits the plan to the hard goals for the partitions of those brokers.
	local bool
	// required lists the goals that the plan must meet, unless skip_hard_goal_check is true.
	required []balance.Goal
	// throttleParam names a parameter that can turn the throttle off.
	throttleParam string
}

func (s *server) proposals(r *request) (response, error) { return s.plan(r, operation{}) }

func (s *server) rebalance(r *request) (response, error) {
	return s.plan(r, operation{required: []balance.Goal{balance.Racks, balance.Capacity}})
}

func (s *server) addBroker(r *request) (response, error) {
	return s.plan(r, operation{mark: func(*balance.Broker) {}, throttleParam: "throttle_added_broker"})
}

func (s *server) removeBroker(r *request) (response, error) {
	return s.plan(r, operation{mark: func(b *balance.Broker) { b.Drain = true }, local: true, required: []balance.Goal{balance.Drain}, throttleParam: "throttle_removed_broker"})
}

func (s *server) demoteBroker(r *request) (response, error) {
	return s.plan(r, operation{mark: func(b *balance.Broker) { b.Demoted = true }, local: true})
}

// plan computes the plan of a request, and executes it unless it is a dry run.
func (s *server) plan(r *request, op operation) (response, error) {
	execute, verbose, lenient := !r.flag("dryrun", true), r.flag("verbose", false), r.flag("skip_hard_goal_check", false)
	o := s.options(r, op)
	state, err := s.prepare(r, execute)
	if err != nil {
		return nil, err
	}
	snapshot, err := s.engine.Sample(r.ctx)
	if err != nil {
		return nil, err
	}
	c, err := s.restrict(r, op, o, snapshot.Cluster, state)
	if err != nil {
		return nil, err
	}
	if r.task.Kind == policy.DemoteBroker && !lenient {
		err = policy.CheckDemotion(c, r.task.Brokers)
		if err != nil {
			return nil, fmt.Errorf("%w; skip_hard_goal_check=true allows a partial plan", err)
		}
	}
	began := s.engine.NowMs()
	plan := balance.Compute(c, o)
	if err := plan.Err(op.required...); err != nil && !lenient {
		return nil, fmt.Errorf("cannot meet a hard goal: %w; skip_hard_goal_check=true allows a partial plan", err)
	}
	result := newOptimization(c, o, plan, r.task, verbose, s.engine.NowMs()-began)
	if excluded := s.excluded(r); excluded != nil {
		for _, p := range c.Partitions {
			if p.Partition == 0 && excluded.MatchString(p.Topic) {
				result.Summary.ExcludedTopics = append(result.Summary.ExcludedTopics, p.Topic)
			}
		}
	}
	if execute {
		err = s.engine.Start(r.ctx, state, r.task, plan.ForExecutor())
	}
	return result, err
}

// options returns the options of the planner, and sets the brokers and limits of the request's task.
func (s *server) options(r *request, op operation) balance.Options {
	t, o := &r.task, s.engine.Policy().Planner
	if t.Brokers = r.brokers("brokerid"); op.mark != nil && len(t.Brokers) == 0 {
		r.fail("parameter brokerid is required")
	}
	o.Goals, o.Destinations, o.HardOnly = r.goals(), r.brokers("destination_broker_ids"), op.local
	switch t.Kind {
	case policy.AddBroker:
		o.Destinations = t.Brokers
	case policy.DemoteBroker:
		o.Destinations = []int32{}
	}
	if t.Limits.Throttle = r.number("replication_throttle", t.Limits.Throttle); op.throttleParam != "" && !r.flag(op.throttleParam, true) {
		t.Limits.Throttle = 0
	}
	limit := func(name string, otherwise int) int { return cmp.Or(int(min(r.number(name, 0), 1<<30)), otherwise) }
	t.Limits.PerBroker, t.Limits.Total = limit("concurrent_partition_movements_per_broker", t.Limits.PerBroker), limit("max_partition_movements_in_cluster", t.Limits.Total)
	t.Limits.Leaders = limit("concurrent_leader_movements", t.Limits.Leaders)
	t.Limits.Leaders = min(t.Limits.Leaders, limit("broker_concurrent_leader_movements", t.Limits.Leaders))
	return o
}

// prepare returns the state on which a plan is based. For an execution, no task runs in that state.
func (s *server) prepare(r *request, execute bool) (policy.State, error) {
	replace := r.flag("stop_ongoing_execution", false)
	r.pattern("excluded_topics") // an invalid request must not stop a task
	if r.err != nil {
		return policy.State{}, r.err
	}
	if execute {
		if err := authorizeChange(r.ctx, r.task); err != nil {
			return policy.State{}, err
		}
	}
	state, err := s.engine.State(r.ctx)
	switch {
	case err != nil || !execute || state.Task == nil:
		return state, err
	case !replace:
		return state, fmt.Errorf("%w: set stop_ongoing_execution=true to replace it", policy.ErrBusy)
	}
	if err := s.engine.Stop(r.ctx, r.task, false); err != nil {
		return state, err
	}
	return s.engine.Await(r.ctx)
}

// excluded returns the topics that must not move, or nil. The parameter replaces the setting.
func (s *server) excluded(r *request) *regexp.Regexp {
	return cmp.Or(r.pattern("excluded_topics"), s.engine.Policy().Excluded)
}

// restrict applies the request's exclusions and the operation to a cluster.
func (s *server) restrict(r *request, op operation, o balance.Options, c balance.Cluster, state policy.State) (balance.Cluster, error) {
	p, ids := s.engine.Policy(), r.task.Brokers
	var removed, demoted []int32
	if r.flag("exclude_recently_removed_brokers", true) {
		removed = slices.DeleteFunc(p.Removed(state, s.engine.NowMs()), func(id int32) bool { return slices.Contains(o.Destinations, id) })
	}
	if r.flag("exclude_recently_demoted_brokers", false) {
		demoted = p.Demoted(state, s.engine.NowMs())
	}
	c = policy.Restrict(c, s.excluded(r), removed, demoted)
	if r.task.Kind == policy.DemoteBroker && r.flag("skip_urp_demotion", true) {
		c = c.Fix(func(p *balance.Partition) bool { return len(p.ISR) < len(p.Replicas) })
	}
	if op.local {
		c = c.Only(ids)
	}
	c, err := c.Mark(o.Destinations, func(b *balance.Broker) {
		if b.Offline || b.Cordoned {
			r.fail("broker %d cannot receive replicas: it is offline or cordoned", b.ID)
		}
	})
	if err == nil && op.mark != nil {
		c, err = c.Mark(ids, op.mark)
	}
	if err != nil {
		r.fail("%v", err)
	}
	return c, r.err
}

func (s *server) stop(r *request) (response, error) {
	r.flag("force_stop", false) // every stop rolls the running moves back
	external := r.flag("stop_external_agent", true)
	if r.err != nil {
		return nil, r.err
	}
	if err := authorizeChange(r.ctx, r.task); err != nil {
		return nil, err
	}
	return messageResponse{jsonVersion, "Proposal execution stopped."}, s.engine.Stop(r.ctx, r.task, external)
}

type messageResponse struct {
	Version int    `json:"version"`
	Message string `json:"message"`
}

func (m messageResponse) text(w io.Writer) { fmt.Fprintln(w, m.Message) }
