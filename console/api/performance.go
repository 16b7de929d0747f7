package api

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"sync"

	"github.com/moldau/moldau/console/internal/usage"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/service"
)

func (a *API) performanceRoutes() {
	a.read("/charts", charts)
	a.read("/processes", processes)
	a.read("/requests", requests)
	a.read("/profile", profile)
	a.stream("GET /profile/download", "", downloadProfile)
}

// timeRange returns the range in the parameters from and to, or else the given number of milliseconds
// that precede the present. The browser's clock may differ from the cluster's.
func (r *request) timeRange() (fromMs, toMs int64, err error) {
	query := r.URL.Query()
	read := func(name string, otherwise int64) int64 {
		value, invalid := strconv.ParseInt(cmp.Or(query.Get(name), strconv.FormatInt(otherwise, 10)), 10, 64)
		if invalid != nil || value < 0 {
			err = badRequest("invalid parameter " + name + ": must be a number of milliseconds")
		}
		return value
	}
	toMs = read("to", r.api.Clock.Wall())
	fromMs = read("from", max(toMs-read("last", hourMs), 0))
	if err == nil && fromMs >= toMs {
		err = badRequest("invalid time range: from must precede to")
	}
	return fromMs, toMs, err
}

// history returns the history of the brokers and the services, if the caller may describe the cluster.
func (r *request) history() (*usage.History, error) {
	may, err := service.CallerOf(r.Context()).MayDescribeCluster(r.Context())
	switch {
	case err != nil:
		return nil, err
	case !may:
		return nil, httpError{http.StatusForbidden, "this page requires the Describe permission on the cluster"}
	case r.cluster.Usage == nil:
		return &usage.History{}, nil
	}
	return &r.cluster.Usage.History, nil
}

type chartsResponse struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
	usage.Charts
	Marks     []usage.Mark    `json:"marks"`
	Processes []usage.Process `json:"processes"`
}

// charts returns the charts of the process in the parameter process, or of the cluster.
func charts(r *request) (any, error) {
	from, to, err := r.timeRange()
	if err != nil {
		return nil, err
	}
	process := r.URL.Query().Get("process")
	response := chartsResponse{From: from, To: to, Marks: []usage.Mark{}, Processes: []usage.Process{}}
	h, err := r.history()
	if err == nil {
		response.Charts, response.Marks, response.Processes = h.Charts(process, from, to), h.Marks(process, from, to, r.topicVisibility()), h.Processes()
	}
	if process == "" && len(response.Charts.Charts) == 0 { // Apache Kafka, or a caller with fewer permissions
		response.Charts, err = messagesChart(r, from, to)
	}
	return response, err
}

// topicVisibility returns a function that reports whether the caller may describe a topic. The function
// lists the topics on its first call. Charts must work during an outage, so a failure hides all topics.
func (r *request) topicVisibility() func(topic string) bool {
	list := sync.OnceValue(func() map[string]bool {
		ctx, cancel := timeout.Context(r.Context(), r.api.Clock, checkTimeout)
		defer cancel()
		topics, _ := r.describableTopics(ctx)
		return topics
	})
	return func(topic string) bool { return r.client == r.cluster.Client || list()[topic] }
}

// messagesChart returns the produce rate of the caller's topics, which follows from their offsets.
func messagesChart(r *request, fromMs, toMs int64) (usage.Charts, error) {
	seen, err := visible(r, r.cluster.Watch.Glance(r.Context()))
	if err != nil {
		return usage.Charts{}, err
	}
	line, times := usage.Line{Name: "All topics"}, []int64{}
	for _, point := range r.cluster.Watch.WrittenTo(seen.Topics, fromMs) {
		if point.At <= toMs {
			times, line.Values = append(times, point.At), append(line.Values, float32(point.Value))
		}
	}
	return usage.Charts{Times: times, Charts: []usage.Chart{{ID: "records", Title: "Messages in", Unit: "count/s", Lines: []usage.Line{line}}}}, nil
}

func processes(r *request) (any, error) {
	h, err := r.history()
	if err != nil {
		return nil, err
	}
	return map[string]any{"processes": h.Processes()}, nil
}

// requests returns the slow requests, and the busiest clients and topics.
func requests(r *request) (any, error) {
	h, err := r.history()
	if err != nil {
		return nil, err
	}
	from, to, err := r.timeRange()
	if err != nil {
		return nil, err
	}
	seen, err := visible(r, r.cluster.Watch.Glance(r.Context()))
	if err != nil {
		return nil, err
	}
	found := h.Requests(r.URL.Query().Get("process"), from, to)
	if r.client != r.cluster.Client {
		found.Topics = slices.DeleteFunc(found.Topics, func(l usage.Load) bool { return seen.Topics[l.Name] == nil })
	}
	return found, nil
}
