package rest

import (
	"cmp"
	"encoding/json"
	"net/http"

	"github.com/moldau/moldau/balancer/internal/engine"
	"github.com/moldau/moldau/balancer/internal/policy"
	"github.com/moldau/moldau/balancer/internal/store"
	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/service"
)

// shownMovesMax is the number of moves that the status lists.
const shownMovesMax = 200

// console adapts a handler whose errors have the format that the console expects.
func (s *server) console(f func(*http.Request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var result any
		err := authorizeRead(r.Context())
		if err == nil {
			result, err = f(r)
		}
		if err != nil {
			service.Refuse(w, statusOf(err), statusOf(err), err.Error())
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(result) // fails only if the client has disconnected
	}
}

type status struct {
	Mode      string          `json:"mode"`
	Leader    bool            `json:"leader"`
	SampledMs int64           `json:"sampledMs"`
	Error     string          `json:"error,omitempty"` // why the sample is outdated
	Findings  []findingStatus `json:"findings"`
	Kind      policy.Kind     `json:"kind"` // the kind of Plan
	Plan      balance.Summary `json:"plan"`
	Task      *policy.Task    `json:"task"`
	Progress  *store.Progress `json:"progress"`
	History   []policy.Task   `json:"history"`
}

type findingStatus struct {
	Kind    policy.Kind `json:"kind"`
	Reason  string      `json:"reason"`
	Moves   int         `json:"moves"`
	Blocked string      `json:"blocked,omitempty"`
	Waiting string      `json:"waiting,omitempty"`
}

// proposed returns the most urgent finding that has moves, or else a complete rebalance.
func proposed(snapshot *engine.Snapshot) policy.Finding {
	for _, f := range snapshot.Findings() {
		if len(f.Moves) > 0 {
			return f
		}
	}
	plan := snapshot.Rebalance()
	return policy.Finding{Kind: policy.Rebalance, Plan: plan, Moves: plan.ForExecutor()}
}

func (s *server) status(r *http.Request) (any, error) {
	state, err := s.engine.State(r.Context())
	if err != nil {
		return nil, err
	}
	snapshot, failure := s.engine.Latest()
	if snapshot == nil {
		if snapshot, failure = s.engine.Sample(r.Context()); failure != nil {
			return nil, failure
		}
	}
	p, next := s.engine.Policy(), proposed(snapshot)
	result := status{
		Mode: "auto", Leader: s.engine.Leader(), SampledMs: snapshot.AtMs, Findings: []findingStatus{}, Kind: next.Kind,
		Plan: next.Plan.Summarize(shownMovesMax, s.engine.Limits().Throttle), Task: state.Task, History: append([]policy.Task{}, state.History...),
	}
	if result.Plan.MoveCount = len(next.Moves); p.ProposeOnly {
		result.Mode = "propose"
	}
	if failure != nil {
		result.Error = failure.Error()
	}
	if state.Task != nil {
		result.Progress = new(s.engine.Progress(state.Task))
	}
	for _, f := range snapshot.Findings() {
		result.Findings = append(result.Findings, findingStatus{f.Kind, f.Reason, len(f.Moves), f.Blocked, p.Wait(f, snapshot.View, state, s.engine.NowMs())})
	}
	return result, nil
}

// execute executes the plan that status proposes, based on a new sample. The request names the kind
// of plan that the user has seen.
func (s *server) execute(r *http.Request) (any, error) {
	t := s.newTask(r)
	if err := authorizeChange(r.Context(), t); err != nil {
		return nil, err
	}
	var seen struct{ Kind policy.Kind }
	data, err := service.ReadJSON(r)
	if err == nil {
		err = service.DecodeBody(data, &seen, service.FirstValue)
	}
	if err != nil {
		return nil, &statusError{service.StatusOf(err, http.StatusBadRequest), "invalid request body: " + err.Error()}
	}
	if _, err := s.engine.State(r.Context()); err != nil {
		return nil, err
	}
	snapshot, err := s.engine.Sample(r.Context())
	if err != nil {
		return nil, err
	}
	next := proposed(snapshot)
	if next.Kind != seen.Kind {
		return nil, &statusError{http.StatusConflict, "the cluster has changed: review the new plan"}
	}
	t.Kind, t.Brokers, t.Reason = next.Kind, next.Brokers, cmp.Or(next.Reason, "rebalance")+" ("+t.Reason+")"
	return object{"id": t.ID}, s.engine.Start(r.Context(), snapshot.State, t, next.Moves)
}

func (s *server) cancel(r *http.Request) (any, error) {
	t := s.newTask(r)
	if err := authorizeChange(r.Context(), t); err != nil {
		return nil, err
	}
	return object{}, s.engine.Stop(r.Context(), t, false)
}
