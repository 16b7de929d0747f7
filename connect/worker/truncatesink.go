package worker

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/internal/transform"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/capture"
)

// The properties with which the user decides about truncates.
const (
	truncateEnabledKey = "truncate.enabled"
	acknowledgedKey    = "acknowledged.truncate"
)

func (s *sinkRun) skipsTruncates() bool {
	return s.plan.Common.Lower(truncateEnabledKey) == "false"
}

// parseAcknowledged returns the ID of the last acknowledged truncate of each topic.
func parseAcknowledged(text string) (map[string]int64, error) {
	ids := map[string]int64{}
	for entry := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		topic, number, _ := strings.Cut(entry, ":")
		id, err := strconv.ParseInt(number, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%q does not have the form TOPIC:ID", entry)
		}
		ids[topic] = max(ids[topic], id)
	}
	return ids, nil
}

func checkAcknowledged(text string) error {
	_, err := parseAcknowledged(text)
	return err
}

func (s *sinkRun) isAcknowledged(topic string, id int64) bool {
	ids, _ := parseAcknowledged(s.plan.Common.Text(acknowledgedKey)) // already validated with the plan
	return ids[topic] > 0 && id <= ids[topic]
}

// forgetRows discards the receipt of the rows before an acknowledged truncate. The user has deleted them on purpose,
// which is no loss.
func (s *sinkRun) forgetRows(tp sdk.TopicPartition) {
	s.updateReceipt(tp, func(r *receipt) { r.Text, r.Loss, r.written = "", "", false })
	s.reportLoss(tp, storedReceipt{})
}

// copyOf returns where the sink keeps the rows of a topic that it consumes.
func (s *sinkRun) copyOf(topic string) sdk.Copy {
	to, known := s.copies[topic]
	if !known {
		to = s.plan.copyOf(topic)
		s.copies[topic] = to
	}
	return to
}

// copyOf finds out what the transforms do with the name of a topic and with its tombstones.
func (p *Plan) copyOf(topic string) sdk.Copy {
	if p.Connector.Copy == nil {
		return sdk.Copy{}
	}
	chain, _ := transform.Compile(p.raw) // already validated with the plan
	probe := sdk.Record{Topic: topic, Truncate: &sdk.Truncate{Unwrapped: true}}
	_, _ = chain.Apply(&probe) // a transform that needs a row leaves the topic as it is
	to := p.Connector.Copy(p.Own, probe.Topic)
	keep, err := chain.Apply(&sdk.Record{Topic: topic})
	to.IgnoresTombstones = to.IgnoresTombstones || (err == nil && !keep)
	return to
}

// Choices returns the unset properties without which a sink of version 0.5.0 stops at a truncate or a delete.
func (all Connectors) Choices(config map[string]string) (names []string) {
	plan, _ := NewPlan(all, nil, config) // references make some values invalid
	if plan == nil || plan.Connector.Copy == nil {
		return nil
	}
	to := plan.Connector.Copy(plan.Own, "")
	if to.Mode == sdk.NoCopy {
		return nil
	}
	if !to.TruncatesEnabled && !plan.Common.Given(truncateEnabledKey) {
		names = append(names, truncateEnabledKey)
	}
	for _, name := range []string{"delete.enabled", "deleteEnabled"} {
		if hasKey(plan.Connector.Config, name) && !plan.Own.Given(name) {
			names = append(names, name)
		}
	}
	return names
}

// isTruncateEvent reports whether a value is a change event with op=t.
func isTruncateEvent(value any) bool {
	switch v := value.(type) {
	case *sdk.Struct:
		if v == nil || v.Get("op") != "t" {
			return false
		}
		_, hasSource := v.Get("source").(*sdk.Struct)
		return hasSource && v.Schema.Field("after") >= 0
	case map[string]any:
		_, hasSource := v["source"].(map[string]any)
		return hasSource && v["op"] == "t" && v["after"] == nil
	}
	return false
}

// withoutMarker returns a truncate as Debezium writes it, without a key and the header. It returns other records as
// they are.
func withoutMarker(raw *kgo.Record, marker capture.Truncate) *kgo.Record {
	if marker.ID == 0 {
		return raw
	}
	isMarker := func(h kgo.RecordHeader) bool { return h.Key == capture.TruncateHeader }
	headers := slices.DeleteFunc(slices.Clone(raw.Headers), isMarker)
	return &kgo.Record{Topic: raw.Topic, Value: raw.Value, Headers: headers}
}

// convertTruncate transforms a decoded truncate, and reports whether the sink receives it. marker is zero for the
// truncates of Debezium and of version 0.5.0. undecoded is the error of the converters.
func (s *sinkRun) convertTruncate(
	ctx context.Context, r *sdk.Record, marker capture.Truncate, undecoded error,
) (bool, error) {
	event, where := r.Value, describe(r.From, r.Offset)
	if s.skipsTruncates() {
		s.observer.skip(SkipConnector, where, "TASK_PUT", truncateEnabledKey+"=false")
		return false, nil
	}
	if undecoded != nil {
		return false, undecoded
	}
	r.Truncate = &sdk.Truncate{Unwrapped: marker.Unwrapped, Shared: marker.Shared, Ordered: marker.ID != 0}
	if marker.Unwrapped {
		r.Value = sdk.Data{}
	}
	keep, err := s.chain.Apply(r)
	if err != nil {
		return false, err
	}
	var to sdk.Copy
	if s.table != nil {
		to = s.copyOf(r.Topic)
	} else if s.plan.Connector.Copy != nil {
		to = s.plan.Connector.Copy(s.plan.Own, r.Topic)
	}
	if !keep || (to.Mode == sdk.NoCopy && r.Value.Value == nil) { // an archive of rows has no place for the event
		s.observer.skip(SkipTransform, where, "TRANSFORMATION", droppedByTransform)
		return false, nil
	}
	if r.Value.Value == nil {
		r.Value = event
	}
	if to.Mode == sdk.NoCopy {
		r.Truncate = nil
		return true, nil
	}
	if marker.ID == 0 {
		marker.ID = r.Time.UnixMilli()
	}
	if s.isAcknowledged(r.From.Topic, marker.ID) {
		s.observer.skip(SkipConnector, where, "TASK_PUT", acknowledgedKey+" includes the truncate")
		return false, nil
	}
	err = s.checkTruncate(ctx, r, to, marker)
	if err != nil {
		s.draining.Store(true) // the user must find the earlier rows in the destination
	}
	return err == nil, err
}

// checkTruncate returns an error with the remedy unless the sink may empty its destination.
func (s *sinkRun) checkTruncate(ctx context.Context, r *sdk.Record, to sdk.Copy, marker capture.Truncate) error {
	topic, err := s.readHeads(ctx, r.From.Topic)
	if err != nil {
		return err
	}
	emptying := cmp.Or(to.Emptying, "delete that table's rows from "+to.Name+" by hand")
	byHand := fmt.Sprintf("%s, and then set %s=%s:%d", emptying, acknowledgedKey, r.From.Topic, marker.ID)
	hasGrown := r.Truncate.Ordered && topic.used > int(marker.Partitions)
	isUnordered := !r.Truncate.Ordered && len(topic.heads) > 1
	switch {
	case s.table != nil && (hasGrown || isUnordered || r.Truncate.Shared):
		return errUnsafeTruncate
	case hasGrown:
		return fmt.Errorf("the source table was truncated before its topic received more partitions, "+
			"so %s may have later rows: %s, and take a snapshot of the table", to.Name, byHand)
	case !to.Truncates:
		return fmt.Errorf("the source table was truncated, and %s cannot do that: %s, or set %s=false to keep the rows",
			s.plan.Connector.Name, byHand, truncateEnabledKey)
	case to.TruncatesEnabled || s.plan.Common.Bool(truncateEnabledKey):
		return nil
	case isUnordered:
		return fmt.Errorf("the source table was truncated, and only one partition has the event, "+
			"so %s may have later rows: %s, and take a snapshot of the table, or set %s=false to keep the rows",
			to.Name, byHand, truncateEnabledKey)
	}
	doubt, err := s.doubtOf(ctx, r, to)
	if err != nil || doubt == "" {
		return err
	}
	return fmt.Errorf("the source table was truncated, but %s: set %s=true to delete all rows of %s at each truncate, "+
		"or %[2]s=false to keep them, or %[4]s", doubt, truncateEnabledKey, to.Name, byHand)
}

// doubtOf returns the reason why a destination may have rows that the user wants to keep, or "".
func (s *sinkRun) doubtOf(ctx context.Context, r *sdk.Record, to sdk.Copy) (string, error) {
	switch {
	case to.Mode != sdk.Mirrors:
		return "the sink does not delete rows", nil
	case r.Truncate.Shared:
		return "a transform has chosen its topic or keeps its deleted rows, or the topic may have another source", nil
	}
	o, err := fetchSinkOffsets(ctx, s.client, s.plan, s.access())
	if err != nil {
		return "", err
	}
	for _, c := range o.committed[r.From.Topic] { //det:ok any partition decides
		if c.At > 0 && !parseReceipt(&c.Metadata).FromStart {
			return "the sink has offsets that an earlier version or a user has set", nil
		}
	}
	for _, topic := range o.topics.Names() {
		if topic == r.From.Topic {
			continue
		}
		shares, err := s.sharesDestination(ctx, o, topic, r, to)
		if shares || err != nil {
			return "the destination also receives the topic " + topic, err
		}
	}
	configs := s.configs()
	for _, name := range sdk.SortedKeys(configs) {
		if name == s.id.Connector {
			continue
		}
		shares, err := s.writesTo(ctx, configs[name], to)
		if !shares && err == nil && to.NameOf != nil {
			shares, err = s.writesTo(ctx, configs[name], sdk.Copy{Name: to.NameOf(r.Value.Value), Server: to.Server})
		}
		if shares || err != nil {
			return "the connector " + name + " also writes to the destination", err
		}
	}
	return "", nil
}

func isSame(a, b sdk.Copy) bool {
	return a.Mode != sdk.NoCopy && a.Name == b.Name && a.Server == b.Server
}

// configs returns the configurations of all connectors by their names.
func (w *Worker) configs() map[string]map[string]string {
	if w.Configs != nil {
		return w.Configs()
	}
	configs := map[string]map[string]string{}
	for id, config := range w.Running() { //det:ok the tasks of a sink have the same destinations
		configs[id.Connector] = config
	}
	return configs
}

// writesTo reports whether another connector has a destination.
func (s *sinkRun) writesTo(ctx context.Context, config map[string]string, to sdk.Copy) (bool, error) {
	connector, _ := s.Connectors.Find(config["connector.class"])
	if connector != s.plan.Connector {
		return false, nil
	}
	resolved, _, err := s.Secrets.Resolve(config)
	if err != nil {
		return false, nil // such a connector cannot run
	}
	plan, wrong := NewPlan(s.Connectors, s.Converters, resolved)
	if len(wrong) > 0 {
		return false, nil
	}
	topics, err := plan.existingTopics(ctx, kadm.NewClient(s.client), s.access())
	return slices.ContainsFunc(topics.Names(), func(topic string) bool { return isSame(plan.copyOf(topic), to) }), err
}
