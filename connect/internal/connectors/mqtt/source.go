package mqtt

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

const (
	// pollTime is how long Poll waits for the first message.
	pollTime = 250 * time.Millisecond
	// gatherTime is how long Poll waits for more messages with MQTT 3.1.1.
	gatherTime = time.Millisecond
	// pollBytesMax is the size of the messages after which Poll returns.
	pollBytesMax = 4 << 20
)

// source is a task of the MQTT source. In its offset, the field sequence counts the
// messages, so that Commit knows which messages Kafka has stored. The field filters lists the
// subscriptions of the session, because MQTT has no request that returns them. The field lost is
// the time at which the task found that the broker had lost the session.
type source struct {
	*sdk.Task
	session   session
	qos       byte
	filters   []string
	partition map[string]any
	conn      *conn // nil while the task is disconnected

	subscribed    []any // the filters of the session, or nil if the task has never subscribed
	subscribedQoS int64
	sequence      int64
	ready         []sdk.Record // the records for the next Poll
	unacked       []unacked    // the messages of this connection, in the order of arrival
	inFlight      map[uint16]bool
	gaps          gaps
	lostMs        int64 // 0 unless the status reports a lost session
	idle          bool  // the last Poll returned no message
	changed       bool  // the last Poll returned a change of the session
	retired       []*retired
	scanned       time.Time // when the task last looked for retired sessions
	schemas       struct{ text, bytes, number, flag *sdk.Schema }
}

// unacked is a message that awaits its acknowledgement.
type unacked struct {
	sequence int64
	id       uint16
	qos      byte
}

func openSource(ctx context.Context, t *sdk.Task) (sdk.SourceTask, error) {
	s := newSource(t, clientID(t))
	if err := s.connect(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// newSource returns the reader of a session, in the state of its stored offset.
func newSource(t *sdk.Task, clientID string) *source {
	c := t.Config
	s := &source{
		Task: t, qos: byte(c.Number("mqtt.qos")), inFlight: map[uint16]bool{},
		session: session{clientID, c.Bool("mqtt.clean.session.enabled"), uint32(c.Number("mqtt.session.expiry.seconds"))},
		filters: slices.DeleteFunc(c.List("mqtt.topics"), func(f string) bool { return t.ID > 0 && !isShared(f) }),
	}
	s.schemas.text, s.schemas.bytes, s.schemas.number, s.schemas.flag = sdk.Required(sdk.String), sdk.Required(sdk.Bytes), sdk.Required(sdk.Int32), sdk.Required(sdk.Boolean)
	s.partition = map[string]any{"client.id": s.session.clientID}
	stored := t.Offset(s.partition)
	s.sequence, _ = stored["sequence"].(int64)
	s.subscribed, _ = stored["filters"].([]any)
	s.subscribedQoS, _ = stored["qos"].(int64)
	s.lostMs, _ = stored["lost"].(int64)
	return s
}

func (s *source) connect(ctx context.Context) (err error) {
	if s.conn, err = connect(ctx, s.Config, s.session); err != nil {
		return err
	}
	if !s.conn.resumed && !s.session.clean && s.subscribed != nil {
		s.lostMs = s.Now().UnixMilli()
	}
	wanted := make([]any, len(s.filters))
	for i, f := range s.filters {
		wanted[i] = f
	}
	unchanged := s.subscribedQoS == int64(s.qos) && slices.EqualFunc(s.subscribed, s.filters, func(a any, b string) bool { return a == b })
	// With MQTT 3.1.1, a new subscription would deliver the retained messages again. Shared subscriptions
	// have no retained messages, and the first task or a restart of Mosquitto may have removed them.
	filters := s.filters
	if s.conn.resumed && unchanged && !s.conn.v5 {
		filters = slices.DeleteFunc(slices.Clone(filters), func(f string) bool { return !isShared(f) })
	}
	if len(filters) == 0 {
		return nil
	}
	if err := s.subscribe(ctx, filters); err != nil {
		return err
	}
	s.subscribed, s.subscribedQoS = wanted, int64(s.qos)
	s.ready = append(s.ready, sdk.Record{SourcePartition: s.partition, SourceOffset: s.offset()})
	return nil
}

// subscribe subscribes to filters, and removes the subscriptions that are no longer configured.
func (s *source) subscribe(ctx context.Context, filters []string) error {
	const retainedIfNew = 1 << 4
	options := s.qos
	if s.conn.v5 {
		options |= retainedIfNew
	}
	body := appendProperties([]byte{0, 1}, s.conn.v5, nil)
	for _, f := range filters {
		body = append(appendString(body, f), options)
	}
	granted, err := s.request(ctx, packet{typeSubscribe, 2, body}, typeSubAck)
	if err != nil {
		return err
	}
	if len(granted) != len(filters) {
		return errMalformed
	}
	for i, f := range filters {
		if code := reason(granted[i]); code >= reasonFailure {
			return fmt.Errorf("the broker rejected the subscription to %s: %w", f, code)
		} else if granted[i] < s.qos {
			return fmt.Errorf("the broker grants only QoS %d for %s: lower mqtt.qos", granted[i], f)
		}
	}
	return s.dropOldFilters(ctx)
}

// dropOldFilters removes the subscriptions that the session should no longer have.
func (s *source) dropOldFilters(ctx context.Context) error {
	for _, old := range s.subscribed {
		if f, _ := old.(string); f != "" && !slices.Contains(s.filters, f) {
			if _, err := s.request(ctx, packet{typeUnsubscribe, 2, appendString(appendProperties([]byte{0, 2}, s.conn.v5, nil), f)}, typeUnsubAck); err != nil {
				return err
			}
		}
	}
	return nil
}

// request sends a packet and returns the reason codes of the response. The messages of a resumed
// session arrive before the response.
func (s *source) request(ctx context.Context, request packet, response byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, s.conn.timeout)
	defer cancel()
	err := s.conn.send(ctx, request)
	for err == nil {
		var p packet
		if p, err = s.receive(ctx); err == nil && p.kind == response {
			d := decoder{rest: p.body}
			if d.take(2); s.conn.v5 {
				d.properties()
			}
			return d.rest, d.err
		}
	}
	return nil, err
}

// receive reads and handles one packet.
func (s *source) receive(ctx context.Context) (packet, error) {
	p, err := s.conn.receive(ctx)
	switch {
	case err != nil:
		return p, err
	case p.kind == typePubRel:
		return p, s.conn.send(ctx, acknowledgement(typePubComp, uint16((&decoder{rest: p.body}).number(2))))
	case p.kind != typePublish:
		return p, nil
	}
	m, err := parseMessage(p, s.conn.v5)
	if err != nil || m.qos > 0 && s.inFlight[m.id] { // some brokers repeat a message whose acknowledgement is late
		return p, err
	}
	if s.sequence++; m.qos > 0 {
		s.checkGap(&m)
		s.unacked, s.inFlight[m.id] = append(s.unacked, unacked{s.sequence, m.id, m.qos}), true
	}
	s.ready = append(s.ready, s.record(&m))
	return p, nil
}

func (s *source) offset() map[string]any {
	offset := map[string]any{"sequence": s.sequence, "filters": s.subscribed, "qos": s.subscribedQoS}
	if s.lostMs != 0 {
		offset["lost"] = s.lostMs
	}
	return offset
}

func (s *source) record(m *message) sdk.Record {
	r := sdk.Record{
		Topic: s.Config.Text("kafka.topic"), Partition: -1, SourcePartition: s.partition, SourceOffset: s.offset(),
		Key: sdk.Data{Schema: s.schemas.text, Value: m.topic}, Value: sdk.Data{Schema: s.schemas.bytes, Value: m.payload},
	}
	header := func(name string, schema *sdk.Schema, value any) {
		r.Headers = append(r.Headers, sdk.Header{Name: name, Data: sdk.Data{Schema: schema, Value: value}})
	}
	for _, p := range m.properties {
		switch p.id {
		case propUser:
			header(p.name, s.schemas.text, p.text)
		case propContentType:
			header("mqtt.content.type", s.schemas.text, p.text)
		case propResponseTopic:
			header("mqtt.response.topic", s.schemas.text, p.text)
		case propCorrelationData:
			header("mqtt.correlation.data", s.schemas.bytes, []byte(p.text))
		}
	}
	header("mqtt.message.id", s.schemas.number, int32(m.id))
	header("mqtt.qos", s.schemas.number, int32(m.qos))
	header("mqtt.retained", s.schemas.flag, m.retained)
	header("mqtt.duplicate", s.schemas.flag, m.duplicate)
	return r
}

func (s *source) Poll(ctx context.Context) ([]sdk.Record, error) {
	if len(s.ready) == 0 {
		wait := pollTime
		if len(s.retired) > 0 {
			wait = drainPollTime
		}
		if err := s.read(ctx, wait); err != nil {
			s.disconnect()
			if len(s.ready) == 0 || !sdk.IsRetriable(err) {
				return nil, err
			}
			s.Retrying(err) // the broker does not repeat the received messages that have QoS 0
		}
	}
	s.reportLostSession()
	s.readRetired(ctx)
	records := s.ready
	s.ready, s.idle = nil, !slices.ContainsFunc(records, func(r sdk.Record) bool { return r.Topic != "" })
	s.changed = slices.ContainsFunc(records, func(r sdk.Record) bool { return r.Topic == "" })
	return records, nil
}

// read waits for a message, and receives the messages that have arrived.
func (s *source) read(ctx context.Context, wait time.Duration) error {
	if s.conn == nil {
		return s.connect(ctx)
	}
	defer s.reportGaps()
	more, err := s.conn.await(ctx, wait)
	gathered := s.conn.v5 // MQTT 5 lets the client choose a large window
	for size := 0; more && err == nil && size < pollBytesMax && len(s.ready) < inFlightMax && ctx.Err() == nil; {
		var p packet
		p, err = s.receive(ctx)
		size += len(p.body)
		more = s.conn.in.Buffered() > 0
		if !more && err == nil && !gathered && len(s.unacked) > 0 {
			gathered = true
			more, err = s.gather(ctx)
		}
	}
	return err
}

// gather waits briefly for the rest of the broker's window of unacknowledged messages. A broker that
// uses Nagle's algorithm holds them back until TCP has acknowledged the first message, which any
// packet from the client does.
func (s *source) gather(ctx context.Context) (more bool, err error) {
	if err := s.conn.send(ctx, packet{kind: typePingReq}); err != nil {
		return false, err
	}
	return s.conn.await(ctx, gatherTime)
}

// CommitDue implements sdk.Acknowledging. A broker stops sending when it has too many
// unacknowledged messages, and the limit may be as low as 10. A new session must be stored, so that a
// task notices its loss after a crash.
func (s *source) CommitDue() bool {
	return s.changed || len(s.unacked) > 0 || slices.ContainsFunc(s.retired, func(r *retired) bool { return len(r.unacked) > 0 })
}

// Confirm implements sdk.Confirming.
func (s *source) Confirm(ctx context.Context) error {
	s.acknowledge(ctx, s.sequence)
	for _, r := range s.retired {
		r.acknowledge(ctx, r.sequence)
	}
	return nil
}

// Commit acknowledges the messages that Kafka has stored.
func (s *source) Commit(ctx context.Context, stored map[string]map[string]any) error {
	sequence, _ := stored[sdk.PartitionKey(s.partition)]["sequence"].(int64)
	s.acknowledge(ctx, sequence)
	for _, r := range s.retired {
		sequence, _ = stored[sdk.PartitionKey(r.partition)]["sequence"].(int64)
		r.acknowledge(ctx, sequence)
	}
	return nil
}

// acknowledge acknowledges the messages up to a sequence number.
func (s *source) acknowledge(ctx context.Context, sequence int64) {
	var acks []packet
	for ; len(s.unacked) > 0 && s.unacked[0].sequence <= sequence; s.unacked = s.unacked[1:] {
		m, kind := s.unacked[0], byte(typePubAck)
		if delete(s.inFlight, m.id); m.qos == 2 {
			kind = typePubRec
		}
		acks = append(acks, acknowledgement(kind, m.id))
	}
	if len(acks) == 0 {
		return
	}
	if err := s.conn.send(ctx, acks...); err != nil { // the next Poll reconnects
		s.Retrying(err)
		s.disconnect()
	}
}

// disconnect closes the connection. The broker delivers the unacknowledged messages again, and
// their packet identifiers may then belong to other messages.
func (s *source) disconnect() {
	if s.conn != nil {
		s.conn.close()
	}
	s.conn, s.unacked, s.gaps.run = nil, nil, 0
	clear(s.inFlight)
}

func (s *source) Close() error {
	s.disconnect()
	for _, r := range s.retired {
		r.disconnect()
	}
	return nil
}
