package mqtt

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/internal/window"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	// An MQTT 3.1.1 broker does not report its limit for unacknowledged messages. These values are
	// within the limits of common brokers.
	windowQoS1, windowQoS2 = 100, 10
	// windowBytesMax is the size of the messages after which the sink waits for acknowledgements.
	windowBytesMax = 4 << 20
)

// sink is a task of the MQTT sink. It has a clean session, because the worker delivers the
// unacknowledged records again.
type sink struct {
	*sdk.Task
	conn *conn // nil while the task is disconnected
}

func (s *sink) Put(ctx context.Context, records []sdk.Record) error {
	for done := 0; done < len(records); {
		n, err := s.publish(ctx, records[done:])
		if done += n; err != nil {
			return sdk.Partly(done, errors.Join(err, s.Close()))
		}
	}
	return nil
}

func (s *sink) connect(ctx context.Context) (err error) {
	if s.conn != nil {
		return nil
	}
	if s.conn, err = connect(ctx, s.Config, session{clientID: clientID(s.Task), clean: true}); err != nil {
		return err
	}
	if wrong := s.conn.supports(s.Config); wrong != nil {
		return fmt.Errorf("%s: %s", wrong[0].Key, wrong[0].Text)
	}
	return nil
}

func (s *sink) window(qos byte) int {
	switch {
	case qos == 0: // the broker limits only the messages that it must acknowledge
		return math.MaxUint16
	case s.conn.v5:
		return s.conn.receiveMax
	case qos == 2:
		return windowQoS2
	}
	return windowQoS1
}

// publish sends one window of records, and returns the number of leading records that are done.
func (s *sink) publish(ctx context.Context, records []sdk.Record) (int, error) {
	if err := s.connect(ctx); err != nil {
		return 0, err
	}
	qos := byte(s.Config.Number("mqtt.qos"))
	var packets []packet
	for size := 0; len(packets) < min(len(records), s.window(qos)) && size < windowBytesMax; {
		p, err := s.encode(&records[len(packets)], uint16(len(packets)+1), qos)
		if err != nil && len(packets) == 0 {
			if err := s.Reject(ctx, records[0], err); err != nil {
				return 0, err
			}
			return 1, nil
		} else if err != nil { // the next window starts with this record
			break
		}
		packets, size = append(packets, p), size+len(p.body)
	}
	if qos == 0 {
		return s.publishUnacknowledged(ctx, packets)
	}
	if err := s.conn.send(ctx, packets...); err != nil {
		return 0, err
	}
	results, err := s.awaitAcks(ctx, len(packets))
	for i, code := range results {
		var failure error
		switch {
		case code < reasonFailure:
		case code == reasonTopicName, code == reasonTooLarge, code == reasonPayloadFormat:
			failure = s.Reject(ctx, records[i], fmt.Errorf("the broker rejected the message: %w", code))
		default:
			if failure = fmt.Errorf("the broker rejected the message of offset %d: %w", records[i].Offset, code); code.isTransient() {
				failure = sdk.Retriable(failure)
			}
		}
		if failure != nil {
			return i, failure
		}
	}
	return len(results), err
}

// publishUnacknowledged sends messages with QoS 0. The response to a ping shows that the connection
// is open, and reading it prevents the responses to the keep-alive packets from accumulating.
func (s *sink) publishUnacknowledged(ctx context.Context, packets []packet) (int, error) {
	err := s.conn.send(ctx, append(packets, packet{kind: typePingReq})...)
	for more := true; more && err == nil; more = s.conn.in.Buffered() > 0 {
		_, err = s.conn.receive(ctx)
	}
	if err != nil {
		return 0, err
	}
	return len(packets), nil
}

// awaitAcks waits for the acknowledgements of the packet identifiers 1 to n. It returns the reason
// codes of the leading messages that are complete, also if it fails.
func (s *sink) awaitAcks(ctx context.Context, n int) ([]reason, error) {
	ctx, cancel := context.WithTimeout(ctx, s.conn.timeout) // responses to pings must not extend the wait
	defer cancel()
	results, complete, done := make([]reason, n), make([]bool, n), 0
	for done < n {
		p, err := s.conn.receive(ctx)
		if err != nil {
			return results[:done], err
		}
		if p.kind == typePingResp {
			continue
		}
		d := decoder{rest: p.body}
		id, code := int(d.number(2)), d.reason()
		switch {
		case id < 1 || id > n || !slices.Contains([]byte{typePubAck, typePubRec, typePubComp}, p.kind):
			return results[:done], errMalformed
		case p.kind == typePubRec && code < reasonFailure:
			if err := s.conn.send(ctx, acknowledgement(typePubRel, uint16(id))); err != nil {
				return results[:done], err
			}
		default:
			results[id-1], complete[id-1] = code, true
		}
		for done < n && complete[done] {
			done++
		}
	}
	return results, nil
}

// expand replaces the placeholders of mqtt.topic. It does not expand placeholders within the key.
func expand(template, topic, key string) string {
	parts := strings.Split(template, "${key}")
	for i := range parts {
		parts[i] = strings.ReplaceAll(parts[i], "${topic}", topic)
	}
	return strings.Join(parts, key)
}

func (s *sink) topicOf(r *sdk.Record) (string, error) {
	template, key := s.Config.Text("mqtt.topic"), []byte(nil)
	if strings.Contains(template, "${key}") {
		plain, err := window.Key(r.Key)
		if err != nil {
			return "", err
		}
		key, err = tabular.Raw(plain)
		if err != nil || tabular.IsNull(plain.Value) || tabular.IsObject(plain.Value) {
			return "", errors.New("mqtt.topic contains ${key}, but the record's key is not a string or a number")
		}
	}
	topic := expand(template, r.Topic, string(key))
	if err := checkTopic(topic); err != nil {
		return "", fmt.Errorf("the MQTT topic %w", err)
	}
	if topic[0] == '$' && strings.HasPrefix(template, "${") { // brokers discard such messages, or treat them as commands
		return "", errors.New("the MQTT topic must not start with $, unless mqtt.topic contains that prefix")
	}
	return topic, nil
}

// encode returns the PUBLISH packet of a record. A tombstone has an empty payload, which deletes a
// retained message.
func (s *sink) encode(r *sdk.Record, id uint16, qos byte) (p packet, err error) {
	m := message{id: id, qos: qos, retained: s.Config.Bool("mqtt.retained.enabled")}
	if m.topic, err = s.topicOf(r); err == nil && !tabular.IsNull(r.Value.Value) {
		m.payload, err = payloadOf(r)
	}
	if err == nil && s.Config.Bool("mqtt.headers.enabled") {
		m.properties, err = userProperties(r.Headers)
	}
	if err != nil {
		return p, err
	}
	p = m.packet(s.conn.v5)
	if size := 1 + len(binary.AppendUvarint(nil, uint64(len(p.body)))) + len(p.body); size > s.conn.packetBytesMax {
		return p, fmt.Errorf("the message has %d bytes, but the broker accepts at most %d", size, s.conn.packetBytesMax)
	}
	return p, nil
}

func payloadOf(r *sdk.Record) ([]byte, error) {
	value, err := window.Message(r)
	if err != nil {
		return nil, err
	}
	return tabular.Raw(value)
}

func userProperties(headers []sdk.Header) (all []property, err error) {
	for _, h := range headers {
		var value []byte
		if h.Value != nil {
			value, err = tabular.Raw(h.Data)
		}
		if err := errors.Join(err, checkString(h.Name), checkString(string(value))); err != nil {
			return nil, fmt.Errorf("the header %.100q cannot be a user property: %w", h.Name, err)
		}
		all = append(all, property{id: propUser, name: h.Name, text: string(value)})
	}
	return all, nil
}

// Flush has no work, because Put waits for the acknowledgements.
func (s *sink) Flush(context.Context) (map[sdk.TopicPartition]int64, error) { return nil, nil }

func (s *sink) Close() error {
	if s.conn != nil {
		s.conn.close()
	}
	s.conn = nil
	return nil
}
