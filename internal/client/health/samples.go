package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// recentMs is how long the increase of a counter causes a finding.
const recentMs = 5 * 60 * 1000

// sample is a series that exceeds its threshold in package sampler, and its origin.
type sample struct {
	healthapi.Sample
	broker  string // the ID, or empty for a service
	service healthapi.Service
}

func (s sample) recent() bool { return s.UnchangedMs < recentMs }

func (s sample) origin() string {
	if s.broker != "" {
		return "broker " + s.broker
	}
	return instance(s.service)
}

// instance describes an instance of a service.
func instance(s healthapi.Service) string {
	if s.Node != nil {
		return fmt.Sprintf("service %s of node %d", s.Kind, *s.Node)
	}
	return fmt.Sprintf("service %s at %s", s.Kind, s.URL)
}

// indexSamples collects the current samples, except for those of topics that the user may not describe.
func (e *evaluation) indexSamples() {
	e.samples = map[string][]sample{}
	add := func(origin sample, list ...healthapi.Sample) {
		for _, s := range list {
			topic := s.Labels["topic"]
			if s.Name != "" && (topic == "" || topic == healthapi.UnknownTopic || e.hasTopic(topic)) {
				origin.Sample = s
				e.samples[s.Name] = append(e.samples[s.Name], origin)
			}
		}
	}
	for _, b := range e.Brokers {
		if b.Report != nil {
			add(sample{broker: id(b.ID)}, b.Report.Samples...)
		}
	}
	var worker sample
	for _, s := range e.services {
		if s.Down() {
			continue
		}
		add(sample{service: s}, s.Samples...)
		if s.Kind == "connect" {
			worker.service = s
		}
	}
	// The REST API also has the states of workers that send no reports.
	for _, name := range slices.Sorted(maps.Keys(e.Connectors)) {
		state := func(metric, state string) {
			add(worker, healthapi.Sample{Name: metric, Value: 1, Labels: map[string]string{"connector": name, "status": strings.ToLower(state)}})
		}
		state("moldau_connect_connector_status", e.Connectors[name].Status.Connector.State)
		for _, task := range e.Connectors[name].Status.Tasks {
			state("moldau_connect_task_status", task.State)
		}
	}
}

// onBroker returns a function that adds a finding for a sample's broker, unless the sample is a counter
// that has not increased recently. format receives the broker's ID.
func onBroker(command, format string) func(*evaluation, sample) {
	return func(e *evaluation, s sample) {
		if s.broker != "" && s.current() {
			e.add(s.broker, e.command(command), format, s.broker)
		}
	}
}

// current reports whether the sample is a gauge, or a counter that has increased recently.
func (s sample) current() bool { return !strings.HasSuffix(s.Name, "_total") || s.recent() }

// where restricts a function to the samples in which a label has one of the values.
func where(label string, values []string, each func(*evaluation, sample)) func(*evaluation, sample) {
	return func(e *evaluation, s sample) {
		if slices.Contains(values, s.Labels[label]) {
			each(e, s)
		}
	}
}

// addressFlag returns the flag that selects the sample's service. A command sends its password to that
// address, so the flag is omitted if any user with the Describe permission could have reported it.
func (s sample) addressFlag(kind string) string {
	if !s.service.Trusted {
		return ""
	}
	return " --" + kind + " " + quote(s.service.URL)
}
