// Package rest serves the main endpoints of Cruise Control's REST API, and the status that the
// console shows.
//
// Requests complete synchronously, so no response has status 202. Reading requires the Describe
// permission on the cluster, and executing or stopping a plan requires Alter.
package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path"
	"strings"
	"text/tabwriter"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/balancer/internal/engine"
	"github.com/moldau/moldau/balancer/internal/policy"
	"github.com/moldau/moldau/internal/security/denial"
	"github.com/moldau/moldau/internal/service"
)

const (
	taskHeader = "User-Task-ID"
	// compatibleVersion is the release of Cruise Control whose API the service follows. Clients
	// parse the header.
	compatibleVersion = "2.5.146"
	// jsonVersion is the value of the field version in responses.
	jsonVersion = 1
)

type server struct {
	engine   *engine.Engine
	requests requestLog
}

// request is a request to one of Cruise Control's endpoints.
type request struct {
	*params
	ctx  context.Context
	task policy.Task // identifies the request, and becomes the task if the request executes a plan
}

// response is the result of an endpoint. Its JSON form is the response with json=true.
type response interface {
	// text writes the response without json=true. Tabs separate the columns of tables.
	text(w io.Writer)
}

// Handler returns the routes of the service.
func Handler(e *engine.Engine) http.Handler {
	s, mux := &server{engine: e}, http.NewServeMux()
	handle := func(pattern string, f func(*request) (response, error), accepted ...string) {
		mux.Handle(pattern, s.endpoint(f, strings.Fields(strings.Join(accepted, " "))))
	}
	handle("GET /kafkacruisecontrol/state", s.state, "substates verbose super_verbose")
	handle("GET /kafkacruisecontrol/load", s.load, "start end time allow_capacity_estimation populate_disk_info capacity_only")
	handle("GET /kafkacruisecontrol/partition_load", s.partitionLoad,
		"resource start end entries topic partition min_valid_partition_ratio allow_capacity_estimation max_load avg_load brokerid")
	handle("GET /kafkacruisecontrol/proposals", s.proposals, planParams, goalParams, "destination_broker_ids ignore_proposal_cache rebalance_disk")
	handle("GET /kafkacruisecontrol/user_tasks", s.userTasks, "client_ids endpoints entries types user_task_ids fetch_completed_task")
	handle("POST /kafkacruisecontrol/rebalance", s.rebalance, planParams, goalParams, executionParams,
		"destination_broker_ids ignore_proposal_cache rebalance_disk concurrent_intra_broker_partition_movements")
	handle("POST /kafkacruisecontrol/add_broker", s.addBroker, planParams, goalParams, executionParams, "brokerid throttle_added_broker")
	handle("POST /kafkacruisecontrol/remove_broker", s.removeBroker, planParams, goalParams, executionParams, "brokerid throttle_removed_broker destination_broker_ids")
	handle("POST /kafkacruisecontrol/demote_broker", s.demoteBroker, planParams, executionParams, "brokerid brokerid_and_logdirs skip_urp_demotion exclude_follower_demotion")
	handle("POST /kafkacruisecontrol/stop_proposal_execution", s.stop, "force_stop stop_external_agent review_id")
	mux.HandleFunc("GET /moldau/status", s.console(s.status))
	mux.HandleFunc("POST /moldau/execute", s.console(s.execute))
	mux.HandleFunc("POST /moldau/stop", s.console(s.cancel))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		writeError(w, parseParams(r.URL.RawQuery), &statusError{http.StatusNotFound, "unrecognized endpoint " + r.Method + " " + r.URL.Path + ": below /kafkacruisecontrol/, the balancer serves GET state, load, " +
			"partition_load, proposals and user_tasks, and POST rebalance, add_broker, remove_broker, demote_broker and stop_proposal_execution"})
	})
	return s.hideTopics(mux)
}

// The parameters that several endpoints accept.
const (
	planParams      = "verbose allow_capacity_estimation exclude_recently_demoted_brokers"
	goalParams      = "goals excluded_topics exclude_recently_removed_brokers skip_hard_goal_check kafka_assigner data_from use_ready_default_goals fast_mode"
	executionParams = "dryrun stop_ongoing_execution review_id replication_throttle concurrent_partition_movements_per_broker max_partition_movements_in_cluster " +
		"concurrent_leader_movements broker_concurrent_leader_movements replica_movement_strategies execution_progress_check_interval_ms"
)

// statusError is an error with an HTTP status.
type statusError struct {
	status  int
	message string
}

func (e *statusError) Error() string { return e.message }

func badRequest(format string, args ...any) error {
	return &statusError{http.StatusBadRequest, fmt.Sprintf(format, args...)}
}

func statusOf(err error) int {
	if e := (*statusError)(nil); errors.As(err, &e) {
		return e.status
	}
	return http.StatusInternalServerError
}

func authorize(ctx context.Context, operation acl.Operation, may func(*service.Caller, context.Context) (bool, error)) error {
	allowed, err := may(service.CallerOf(ctx), ctx)
	if err == nil && !allowed {
		service.CallerOf(ctx).ForgetOperations() // the advised grant then applies to the next request
		missing := denial.Permission{User: service.CallerOf(ctx).Name, Operation: operation, Resource: acl.Cluster}
		err = &statusError{http.StatusForbidden, "access denied: " + missing.Missing()}
	}
	return err
}

func authorizeRead(ctx context.Context) error {
	return authorize(ctx, acl.Describe, (*service.Caller).MayDescribeCluster)
}

// authorizeChange also records the request in the audit log.
func authorizeChange(ctx context.Context, t policy.Task) error {
	service.Audit(ctx, "Balancer", string(t.Kind))
	return authorize(ctx, acl.Alter, (*service.Caller).MayAlterCluster)
}

// urlBytesMax limits the length of the URL and of the reason that a task stores.
const urlBytesMax = 2000

// newTask returns the description of a request.
func (s *server) newTask(r *http.Request) policy.Task {
	client, _, _ := net.SplitHostPort(r.RemoteAddr)
	url := r.Method + " " + r.URL.RequestURI()
	t := policy.Task{ID: s.engine.NewID(), Kind: policy.Kind(path.Base(r.URL.Path)), Client: client, URL: url[:min(len(url), urlBytesMax)], StartMs: s.engine.NowMs(), Limits: s.engine.Limits()}
	if t.Reason = "requested by " + client; service.CallerOf(r.Context()) != nil && service.CallerOf(r.Context()).Name != "" {
		t.Reason = "requested by " + service.CallerOf(r.Context()).Name
	}
	return t
}

func (s *server) endpoint(f func(*request) (response, error), accepted []string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		req := &request{params: parseParams(r.URL.RawQuery), ctx: r.Context(), task: s.newTask(r)}
		w.Header().Set("Cruise-Control-Version", compatibleVersion)
		if err := authorizeRead(req.ctx); err != nil {
			writeError(w, req.params, err)
			return
		}
		if id := r.Header.Get(taskHeader); id != "" {
			s.repeat(w, req, id)
			return
		}
		if reason := req.text("reason"); reason != "" {
			req.task.Reason = reason[:min(len(reason), urlBytesMax)] + " (" + req.task.Reason + ")"
		}
		var result response
		err := req.accept(accepted)
		if err == nil {
			result, err = f(req)
		}
		entry := loggedRequest{task: req.task, status: http.StatusOK, json: req.wantsJSON()}
		if err != nil {
			result, entry.status = newErrorResponse(err), statusOf(err)
		}
		entry.body = render(result, entry.json)
		s.requests.add(entry)
		w.Header().Set(taskHeader, req.task.ID)
		entry.write(w)
	}
}

// repeat responds to a client that asks for the result of an earlier request. It never runs the
// request again, because that could execute a plan twice.
func (s *server) repeat(w http.ResponseWriter, req *request, id string) {
	entry, known := s.requests.find(id)
	if !known || entry.body == nil {
		writeError(w, req.params, &statusError{http.StatusNotFound, "this instance does not have the response for " + taskHeader + " " + id + ": see user_tasks for its status"})
		return
	}
	w.Header().Set(taskHeader, id)
	entry.write(w)
}

func render(result response, asJSON bool) []byte {
	var b bytes.Buffer
	if asJSON {
		_ = json.NewEncoder(&b).Encode(result) // the responses have a JSON form
		return b.Bytes()
	}
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	result.text(w)
	_ = w.Flush() // a buffer cannot fail
	return b.Bytes()
}

type errorResponse struct {
	Version    int    `json:"version"`
	StackTrace string `json:"stackTrace"`
	Message    string `json:"errorMessage"`
}

func newErrorResponse(err error) errorResponse {
	return errorResponse{Version: jsonVersion, Message: err.Error()}
}

func (e errorResponse) text(w io.Writer) { fmt.Fprintln(w, e.Message) }

func writeError(w http.ResponseWriter, p *params, err error) {
	loggedRequest{status: statusOf(err), json: p.wantsJSON(), body: render(newErrorResponse(err), p.wantsJSON())}.write(w)
}
