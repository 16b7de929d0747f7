package salesforce

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/retry"
)

const (
	// idleWait is how long a poll waits for a response.
	idleWait = 100 * time.Millisecond
	// quietTime is how long a subscription must be silent to count as caught up.
	quietTime = 5 * time.Second
	// resubscribeMax is the longest delay between two subscriptions.
	resubscribeMax = 32 * firstBackoff
)

// position is the offset of an event source.
type position struct {
	// replay is the replay ID after which to resume. It is empty until the first response.
	replay []byte
	// since is the time of the first start, in milliseconds, or 0. Older events are omitted. A task
	// that restarts without a replay ID reads all retained events, and so loses none.
	since int64
	// pending lists the objects to scan before the next event. A scan starts only when replay is
	// set, so that the events include all changes that the scan misses.
	pending []string
	// resync means that the scans replace lost events.
	resync bool
	cursor
}

func (p position) offset(c cursor) map[string]any {
	offset := map[string]any{"replayId": base64.StdEncoding.EncodeToString(p.replay)}
	if p.since != 0 {
		offset["since"] = p.since
	}
	if len(p.pending) > 0 {
		offset["pending"], offset["resync"] = strings.Join(p.pending, ","), p.resync
	}
	return c.addTo(offset)
}

func readPosition(offset map[string]any) (p position, err error) {
	text, ok := offset["replayId"].(string)
	if p.replay, err = base64.StdEncoding.DecodeString(text); err != nil || !ok {
		return p, errors.New("the stored offset is invalid: replayId must be a base64 string")
	}
	p.since, _ = offset["since"].(int64)
	p.pending = strings.FieldsFunc(textOf(offset["pending"]), func(r rune) bool { return r == ',' })
	p.resync, p.cursor = offset["resync"] == true, readCursor(offset)
	return p, nil
}

// eventSource reads change events or platform events.
type eventSource struct {
	*sdk.Task
	api       *session
	topic     string
	partition map[string]any

	position
	// placed reports whether the position is set. atTip means that the next subscription starts at
	// the latest event.
	placed, atTip bool
	subscription  *subscription
	lastResponse  time.Time
	// failures counts the subscriptions that have failed since the last response.
	failures int64
	scan     *scan
	formats  map[string]*format // by schema ID
}

// topicOf returns the Pub/Sub topic, and the property that names it.
func topicOf(c *sdk.Config) (topic, key string) {
	if c.Given(channelKey) {
		return "/data/" + strings.TrimPrefix(c.Text(channelKey), "/data/"), channelKey
	}
	return "/event/" + strings.TrimPrefix(c.Text(eventKey), "/event/"), eventKey
}

// snapshotObjects returns the objects that a snapshot copies.
func snapshotObjects(c *sdk.Config) []string {
	name, single := strings.CutSuffix(strings.TrimPrefix(c.Text(channelKey), "/data/"), "ChangeEvent")
	if listed := c.List(objectsKey); listed != nil || !single {
		return listed
	}
	if strings.HasSuffix(name, "__") {
		name += "c"
	}
	return []string{name}
}

func checkEvents(ctx context.Context, c *sdk.Config) []sdk.Problem {
	return inspect(ctx, c, func(s *session) []sdk.Problem {
		topic, key := topicOf(c)
		if err := s.checkTopic(ctx, topic); err != nil || !c.Bool(snapshotKey) && c.Lower(expiredKey) != "snapshot" {
			return problem(key, err)
		}
		if snapshotObjects(c) == nil {
			return problem(objectsKey, fmt.Errorf("a snapshot of %s requires %s to list the channel's objects", topic, objectsKey))
		}
		for _, name := range snapshotObjects(c) {
			if _, err := s.describe(ctx, name); err != nil {
				return problem(objectsKey, err)
			}
		}
		return nil
	})
}

func openEvents(_ context.Context, t *sdk.Task) (_ sdk.SourceTask, err error) {
	s := &eventSource{Task: t, api: newSession(t.Config, t.Now), formats: map[string]*format{}}
	s.topic, _ = topicOf(t.Config)
	s.partition = map[string]any{"topic": s.topic}
	if offset := t.Offset(s.partition); offset != nil {
		if s.position, err = readPosition(offset); err != nil {
			return nil, err
		}
		s.placed = true
	}
	return s, nil
}

func (s *eventSource) Poll(ctx context.Context) ([]sdk.Record, error) {
	return poll(ctx, s.Task, func(ctx context.Context) ([]sdk.Record, error) {
		if _, err := s.api.rest.Token.Get(ctx); err != nil { // sets the clock
			return nil, err
		}
		switch {
		case !s.placed:
			return s.place(s.Config.Lower(startKey) == "latest", s.Config.Bool(snapshotKey), false), nil
		case len(s.replay) == 0 && s.since != 0 && s.api.clock.Now().Sub(time.UnixMilli(s.since)) > retention:
			return s.expired(errors.New("the connector has not received a replay ID"))
		case len(s.replay) > 0 && len(s.pending) > 0:
			s.unsubscribe()
			return s.copyPage(ctx)
		}
		records, err := s.receive(ctx)
		if err != nil {
			s.unsubscribe()
		}
		if strings.Contains(hosted.AsStatus(err).Trailer.Get("Error-Code"), ".replayid.") {
			return s.expired(err)
		}
		return records, err
	})
}

// place sets a position without a replay ID, and returns the record that stores the position.
func (s *eventSource) place(latest, snapshot, resync bool) []sdk.Record {
	s.unsubscribe()
	s.position, s.placed, s.atTip = position{resync: resync}, true, latest
	if latest {
		s.since = s.api.clock.Now().Truncate(time.Second).UnixMilli() // events have whole seconds
	}
	if snapshot {
		s.pending = snapshotObjects(s.Config)
		s.Logger.Info("the snapshot starts when Salesforce reports a position, which can take five minutes", "topic", s.topic)
	}
	return conclude(nil, s.partition, s.offset(cursor{}))
}

// expired handles a position that Salesforce no longer retains.
func (s *eventSource) expired(cause error) ([]sdk.Record, error) {
	action := s.Config.Lower(expiredKey)
	if action == "fail" {
		return nil, fmt.Errorf("events of %s may be lost, because Salesforce retains them for 72 hours and the stored position is older or invalid: set %s, or reset the offsets: %s", s.topic, expiredKey, cause.Error())
	}
	s.Logger.Warn("events may be lost, because Salesforce no longer retains the stored position", "topic", s.topic, "action", action)
	return s.place(action != "all", action == "snapshot" || len(s.pending) > 0, true), nil
}

// copyPage returns the next records of the first pending object.
func (s *eventSource) copyPage(ctx context.Context) ([]sdk.Record, error) {
	if s.scan == nil {
		o, err := s.api.describe(ctx, s.pending[0], changeFields()...)
		if err != nil {
			return nil, err
		}
		s.scan = &scan{task: s.Task, api: s.api, object: o, objectType: changeEventName(o.Name), initial: !s.resync, offset: s.position.offset, cursor: s.cursor}
	}
	records, done, err := s.scan.next(ctx)
	if err != nil || len(records) == 0 && !done {
		return nil, err
	}
	records = s.withTombstones(records, s.offset(s.cursor))
	if s.cursor = s.scan.cursor; done {
		s.pending, s.scan, s.cursor = s.pending[1:], nil, cursor{}
	}
	return conclude(records, s.partition, s.offset(s.cursor)), nil
}

// receive returns the records of the next response. After an error, the position is unchanged.
func (s *eventSource) receive(ctx context.Context) (records []sdk.Record, err error) {
	if s.subscription == nil {
		preset := int64(presetEarliest)
		if len(s.replay) > 0 {
			preset = presetCustom
		} else if s.atTip {
			preset = presetLatest
		}
		if s.failures > 1 && !s.Sleep(ctx, retry.Between(firstBackoff, resubscribeMax).Delay(int(s.failures)-1)) {
			return nil, nil
		}
		if s.subscription, err = s.api.subscribe(ctx, s.topic, preset, s.replay); err != nil {
			return nil, err
		}
		s.atTip, s.lastResponse = false, s.Now()
	}
	if len(s.subscription.results) == 0 {
		s.Sleep(ctx, idleWait)
		return nil, nil
	}
	response, err := s.subscription.take(ctx)
	if err != nil {
		if hosted.AsStatus(err).Code == 0 && !errors.Is(err, hosted.ErrEnded) { // a new subscription starts without a response too
			s.ReportProblem(s.topic, fmt.Sprintf("Salesforce has sent nothing for %s since the subscription failed: %v", s.topic, err))
		}
		if s.failures++; sdk.IsRetriable(s.api.expireIfRejected(err)) && s.failures > s.Config.Number(retriesKey)+1 {
			return nil, fmt.Errorf("the subscription to %s has failed %d times: %s", s.topic, s.failures, err.Error())
		}
		return nil, err
	}
	s.failures = 0
	s.ClearProblem(s.topic)
	at, events := s.position, response.All(responseEvents)
	if latest := response.Get(responseReplayID); len(events) == 0 && len(latest) > 0 {
		at.replay = latest // keeps the position of a quiet topic within the retention time
		s.SetGauge(sdk.SourceLag, 0)
	}
	for _, event := range events {
		more, err := s.convert(ctx, event, &at)
		if err != nil {
			return nil, err
		}
		if records = append(records, more...); len(at.pending) > 0 {
			break
		}
	}
	s.position, s.lastResponse = at, s.Now()
	return conclude(records, s.partition, s.offset(cursor{})), nil
}

// withTombstones adds a tombstone after each deletion, if the configuration requests that. The
// deletion keeps the preceding offset, so that a restart repeats both records.
func (s *eventSource) withTombstones(records []sdk.Record, preceding map[string]any) (out []sdk.Record) {
	if !s.Config.Bool(tombstoneKey) {
		return records
	}
	for _, r := range records {
		if r.Value.Value.(*sdk.Struct).Get(eventTypeField) == deleted {
			out = append(out, sdk.Record{Topic: r.Topic, Partition: -1, Key: r.Key, Value: r.Value, SourceOffset: preceding})
			r.Value = sdk.Data{}
		}
		out, preceding = append(out, r), r.SourceOffset
	}
	return out
}

func (s *eventSource) unsubscribe() {
	s.subscription.close()
	s.subscription = nil
}

func (s *eventSource) AtEnd(context.Context) (bool, error) {
	return s.subscription != nil && len(s.pending) == 0 && s.Now().Sub(s.lastResponse) > quietTime, nil
}

func (s *eventSource) Commit(context.Context, map[string]map[string]any) error { return nil }

func (s *eventSource) Close() error {
	s.unsubscribe()
	s.api.close()
	return nil
}
