package rest

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"

	"github.com/moldau/moldau/balancer/internal/engine"
	"github.com/moldau/moldau/balancer/internal/policy"
	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/client/balance/moves"
)

// object is a JSON object.
type object map[string]any

func (o object) text(w io.Writer) {
	for _, name := range slices.Sorted(maps.Keys(o)) {
		if value, _ := json.Marshal(o[name]); name != "version" { // the values have a JSON form
			fmt.Fprintf(w, "%s: %s\n", name, value)
		}
	}
}

func (s *server) state(r *request) (response, error) {
	verbose := r.flag("verbose", false) || r.flag("super_verbose", false)
	if r.oneOf("substates", "monitor", "executor", "analyzer", "anomaly_detector"); r.err != nil {
		return nil, r.err
	}
	state, err := s.engine.State(r.ctx)
	if err != nil {
		return nil, err
	}
	snapshot, failure := s.engine.Latest()
	result := object{"version": jsonVersion}
	if r.admits("substates", "monitor") {
		result["MonitorState"] = monitorState(snapshot, failure)
	}
	if r.admits("substates", "executor") {
		result["ExecutorState"] = s.executorState(state, verbose)
	}
	if r.admits("substates", "analyzer") {
		result["AnalyzerState"] = analyzerState(snapshot != nil, verbose)
	}
	if r.admits("substates", "anomaly_detector") {
		result["AnomalyDetectorState"] = s.detectorState(snapshot, state)
	}
	return result, nil
}

func monitorState(snapshot *engine.Snapshot, failure error) object {
	state, windows, partitions := "LOADING", 0, 0
	if snapshot != nil {
		state, windows, partitions = "RUNNING", 1, len(snapshot.Cluster.Partitions)
	}
	o := object{
		"state": state, "trained": false, "trainingPct": 0, "numMonitoredWindows": windows, "numValidPartitions": partitions,
		"numTotalPartitions": partitions, "monitoringCoveragePct": 100 * windows, "numFlawedPartitions": 0,
	}
	if failure != nil {
		o["error"] = failure.Error()
	}
	return o
}

func analyzerState(ready, verbose bool) object {
	goals, readiness := []string{}, []object{}
	for _, g := range reportedGoals {
		status := "notReady"
		if ready {
			goals, status = append(goals, g.name), "ready"
		}
		requirement := object{"requiredNumSnapshots": 1, "minMonitoredPartitionsPercentage": 0, "includeAllTopics": true}
		readiness = append(readiness, object{"name": g.name, "status": status, "modelCompleteRequirement": requirement})
	}
	o := object{"isProposalReady": ready, "readyGoals": goals}
	if verbose {
		o["goalReadiness"] = readiness
	}
	return o
}

func (s *server) executorState(state policy.State, verbose bool) object {
	nowMs, t := s.engine.NowMs(), state.Task
	o := object{"state": "NO_TASK_IN_PROGRESS", "recentlyRemovedBrokers": s.engine.Policy().Removed(state, nowMs), "recentlyDemotedBrokers": s.engine.Policy().Demoted(state, nowMs)}
	if t == nil {
		return o
	}
	p := s.engine.Progress(t)
	lead, leadTotal := p.Leadership, 0
	for _, n := range lead { //det:ok a sum
		leadTotal += n
	}
	switch {
	case t.Stop != "":
		o["state"] = "STOPPING_EXECUTION"
	case p.Pending == t.Moves:
		o["state"] = "STARTING_EXECUTION"
	case p.Pending+p.Running > lead[moves.Pending]+lead[moves.Running]:
		o["state"] = "INTER_BROKER_REPLICA_MOVEMENT_TASK_IN_PROGRESS"
	default:
		o["state"] = "LEADER_MOVEMENT_TASK_IN_PROGRESS"
	}
	o["triggeredUserTaskId"], o["triggeredSelfHealingTaskId"] = t.ID, ""
	if t.Automatic {
		o["triggeredUserTaskId"], o["triggeredSelfHealingTaskId"] = "", t.ID
	}
	maps.Copy(o, object{
		"triggeredTaskReason": t.Reason, "finishedDataMovement": p.BytesCopied / mb, "totalDataToMove": p.BytesTotal / mb, "abortingPartitions": 0,
		"numTotalPartitionMovements": t.Moves - leadTotal, "numPendingPartitionMovements": p.Pending - lead[moves.Pending],
		"numInProgressPartitionMovements": p.Running - lead[moves.Running], "numCancelledPartitionMovements": p.Canceled - lead[moves.Canceled],
		"numFinishedPartitionMovements": p.Done + p.Failed - lead[moves.Done] - lead[moves.Failed],
		"numTotalLeadershipMovements":   leadTotal, "numPendingLeadershipMovements": lead[moves.Pending] + lead[moves.Running],
		"numFinishedLeadershipMovements": lead[moves.Done] + lead[moves.Failed], "numCancelledLeadershipMovements": lead[moves.Canceled],
		"maximumConcurrentPartitionMovementsPerBroker": t.Limits.PerBroker, "clusterLeaderMovementConcurrency": t.Limits.Leaders,
	})
	if verbose {
		o["inProgressPartitionMovement"], o["deadPartitionMovement"] = executionTasks(p.Moves, moves.Running, "IN_PROGRESS"), executionTasks(p.Moves, moves.Failed, "DEAD")
	}
	return o
}

// executionTasks returns the moves between brokers that are in a state.
func executionTasks(list []moves.Status, state moves.State, name string) []object {
	tasks := []object{}
	for i, m := range list {
		if m.State == state && m.BytesTotal > 0 && len(m.From) > 0 && len(m.To) > 0 {
			p := proposal{topicPartition{m.Topic, m.Partition}, m.From[0], m.From, m.To, m.Reason}
			tasks = append(tasks, object{"executionId": i, "type": "INTER_BROKER_REPLICA_ACTION", "state": name, "proposal": p, "brokerId": -1})
		}
	}
	return tasks
}

// anomalyTypes lists Cruise Control's types of anomalies.
var anomalyTypes = [...]string{"GOAL_VIOLATION", "BROKER_FAILURE", "METRIC_ANOMALY", "DISK_FAILURE", "TOPIC_ANOMALY", "MAINTENANCE_EVENT"}

func anomalyType(k policy.Kind) string {
	if k == policy.DeadBroker {
		return "BROKER_FAILURE"
	}
	return "GOAL_VIOLATION"
}

func (s *server) detectorState(snapshot *engine.Snapshot, state policy.State) object {
	p := s.engine.Policy()
	enabled, disabled, ratios, zeros := []string{}, []string{}, object{}, object{}
	for _, name := range anomalyTypes {
		if ratios[name], zeros[name] = 0, 0; !p.ProposeOnly && slices.ContainsFunc(p.Actions, func(k policy.Kind) bool { return anomalyType(k) == name }) {
			enabled, ratios[name] = append(enabled, name), 1
		} else {
			disabled = append(disabled, name)
		}
	}
	recent, started := map[string][]object{"GOAL_VIOLATION": {}, "BROKER_FAILURE": {}}, 0
	add := func(kind policy.Kind, id, status, reason string, atMs int64) {
		name := anomalyType(kind)
		recent[name] = append(recent[name], object{"anomalyId": id, "status": status, "description": reason, "detectionMs": atMs, "statusUpdateMs": atMs})
	}
	for _, t := range tasksOf(state) {
		if t.Automatic {
			add(t.Kind, t.ID, "FIX_STARTED", t.Reason, t.StartMs)
			started++
		}
	}
	score := -1.0
	if snapshot != nil {
		score = balancedness(balance.Violations(p.Restricted(snapshot.View, state, snapshot.AtMs), p.Planner))
		for _, f := range snapshot.Findings() {
			add(f.Kind, string(f.Kind)+"-"+strconv.FormatInt(snapshot.AtMs, 10), "DETECTED", f.Reason, snapshot.AtMs)
		}
	}
	return object{
		"selfHealingEnabled": enabled, "selfHealingDisabled": disabled, "selfHealingEnabledRatio": ratios, "balancednessScore": score,
		"recentGoalViolations": recent["GOAL_VIOLATION"], "recentBrokerFailures": recent["BROKER_FAILURE"], "recentMetricAnomalies": []object{},
		"recentDiskFailures": []object{}, "recentTopicAnomalies": []object{}, "recentMaintenanceEvents": []object{},
		"metrics": object{"meanTimeBetweenAnomaliesMs": zeros, "meanTimeToStartFixMs": 0, "numSelfHealingStarted": started, "numSelfHealingFailedToStart": 0, "ongoingAnomalyDurationMs": 0},
	}
}

// tasksOf returns the running task and the history, newest first.
func tasksOf(state policy.State) []policy.Task {
	if state.Task == nil {
		return state.History
	}
	return append([]policy.Task{*state.Task}, state.History...)
}
