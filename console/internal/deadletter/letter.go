package deadletter

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/protocol/shareapi"
)

// The prefixes of the headers that each writer adds. SQL uses the headers of Streams.
const (
	connect = "__connect.errors."
	streams = "__streams.errors."
	share   = "__dlq.errors."
	spring  = "kafka_dlt-"
)

// Reason explains why a dead letter is not sent. It completes the sentence "skipped because".
type Reason string

// The reasons that follow from a dead letter itself.
const (
	NoOrigin      Reason = "no header names the original topic; enter a target topic"
	NoInput       Reason = "a window, buffer or timer failed, so there is no input message to send"
	Repartitioned Reason = "the data has the format of an internal topic of Streams or SQL; only that topic is accepted as the target topic"
	NoPosition    Reason = "there is neither a copy of the original message nor its position"
	Unidentified  Reason = "the original message was not copied, and a recreated topic could have another one " +
		"at its offset; if the original topic was not recreated, enter it as the target topic"
)

// Letter is a parsed dead letter.
type Letter struct {
	// Record is the original record, as far as the dead letter describes it. An unknown topic is
	// empty, and an unknown partition or offset is -1. The timestamp is that of the dead letter.
	kgo.Record
	// Incomplete reports that the key, value or headers must be read from the original topic.
	Incomplete bool

	writer  string
	noInput bool
	topicID string // of the original topic, or empty
	stamp   string // the original's timestamp in milliseconds, or empty
}

// writerOf returns the header prefix of the last writer, and the index of its topic header. A record
// has several writers if a reader of a dead letter topic has failed too.
func writerOf(headers []kgo.RecordHeader) (prefix string, at int) {
	for i, h := range slices.Backward(headers) {
		switch h.Key {
		case connect + "topic", streams + "topic", share + "topic":
			return strings.TrimSuffix(h.Key, "topic"), i
		case spring + "original-topic": // later occurrences name retry topics
			return spring, slices.IndexFunc(headers, func(first kgo.RecordHeader) bool { return first.Key == h.Key })
		}
	}
	return "", -1
}

// Is reports whether the headers are those of a dead letter.
func Is(headers []kgo.RecordHeader) bool {
	_, at := writerOf(headers)
	return at >= 0
}

// Parse parses a record of a dead letter topic. It removes the headers of the last failure.
func Parse(r *kgo.Record) *Letter {
	writer, at := writerOf(r.Headers)
	l := &Letter{Record: kgo.Record{Key: r.Key, Value: r.Value, Timestamp: r.Timestamp}, writer: writer}
	first, fields := firstHeader(r.Headers, writer, at), map[string]string{}
	for i, h := range r.Headers {
		if name, ok := strings.CutPrefix(h.Key, writer); ok && i >= first {
			fields[name] = string(h.Value)
		} else {
			l.Headers = append(l.Headers, h)
		}
	}
	if at >= 0 {
		l.Topic = string(r.Headers[at].Value)
	}
	l.Partition, l.Offset = int32(position(fields["partition"], 32)), position(fields["offset"], 64)
	empty := l.Key == nil && l.Value == nil && len(l.Headers) == 0
	switch writer {
	case share:
		l.Incomplete, l.stamp = empty, fields[shareapi.DeadLetterTimestamp]
		l.topicID = fields[shareapi.DeadLetterTopicID]
	case streams:
		l.Incomplete = slices.ContainsFunc(strings.Split(fields["omitted"], ","), func(part string) bool { return part != "" && part != "message" })
		l.noInput = fields["offset"] == "-1" || l.Topic == "punctuation" && empty && !l.Incomplete
	}
	return l
}

// firstHeader returns the index at which the headers of the last failure start.
func firstHeader(headers []kgo.RecordHeader, writer string, topicAt int) int {
	switch writer {
	case "":
		return len(headers)
	case share, spring:
		return 0
	}
	before := []string{writer + "exception", writer + "message", writer + "stacktrace"}
	for topicAt > 0 && slices.Contains(before, headers[topicAt-1].Key) {
		topicAt--
	}
	return topicAt
}

func position(text string, bits int) int64 {
	n, err := strconv.ParseInt(text, 10, bits)
	if err != nil {
		return -1
	}
	return max(n, -1)
}

// Destination returns the topic to send the record to, or the reason why there is none. target is
// the topic that the user has named, or empty.
func (l *Letter) Destination(target string) (string, Reason) {
	switch {
	case l.noInput:
		return "", NoInput
	case l.writer == streams && IsRepartitionTopic(l.Topic) && target != l.Topic:
		return "", Repartitioned
	case l.Incomplete && !l.located():
		return "", NoPosition
	case l.Incomplete && l.writer == share && l.topicID == "" && target != l.Topic: // from Kafka or version 0.5.0
		return "", Unidentified
	case l.Topic == "" && target == "":
		return "", NoOrigin
	}
	return cmp.Or(target, l.Topic), ""
}

func (l *Letter) located() bool { return l.Topic != "" && l.Partition >= 0 && l.Offset >= 0 }

// IsRepartitionTopic reports whether Streams gives such a name to the topics between its sub-topologies.
func IsRepartitionTopic(topic string) bool {
	suffixes := []string{"-repartition", "-subscription-registration-topic", "-subscription-response-topic"}
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(topic, suffix) })
}

// skewMax is how far a producer's clock may be ahead of the clock that stamps a dead letter.
const skewMax = time.Second

// Describes reports whether the record at the letter's position, in the topic with the given ID, can be the one
// that failed. A topic that was recreated has other records at the same offsets.
func (l *Letter) Describes(topicID [16]byte, r *kgo.Record) bool {
	if l.topicID != "" {
		isSameTime := l.stamp == "" || l.stamp == strconv.FormatInt(r.Timestamp.UnixMilli(), 10)
		return isSameTime && l.topicID == base64.RawURLEncoding.EncodeToString(topicID[:])
	}
	return !r.Timestamp.After(l.Timestamp.Add(skewMax)) && (l.Key == nil || bytes.Equal(l.Key, r.Key))
}

// ID is equal for dead letters of the same record.
type ID [16]byte

// ID identifies the original record. It returns false if the record's position is unknown.
func (l *Letter) ID() (ID, bool) {
	h := sha256.New()
	if l.writer != share { // a share group stamps a dead letter with the time of the failure
		fmt.Fprintln(h, l.Timestamp.UnixMilli())
	}
	fmt.Fprintln(h, l.Topic, l.Partition, l.Offset)
	parts := [][]byte{l.Key, l.Value} // a recreated topic has other records at the same positions
	for _, header := range l.Headers {
		parts = append(parts, []byte(header.Key), header.Value)
	}
	for _, part := range parts {
		fmt.Fprintln(h, len(part), part == nil)
		h.Write(part)
	}
	return ID(h.Sum(nil)), l.located()
}
