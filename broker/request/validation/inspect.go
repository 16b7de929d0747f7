package validation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

const (
	// wantedMax is the maximum number of lookups that a batch requests at a time.
	wantedMax = 16
	// recordErrorsMax and textBytesMax limit the size of a response.
	recordErrorsMax = 100
	textBytesMax    = 400
	// countedAge is how long a lookup is reused for batches that are only counted.
	countedAge = time.Second
)

// findings is the result of one inspection.
type findings struct {
	violations uint64
	reason     string              // of the first violation, preferring one that rejects the batch
	rejections []batch.RecordError // one for each record
	wanted     []schemaapi.Query   // the lookups that a decision needs
	unchecked  bool                // a payload has yet to be checked
}

// inspection is one pass over the records of a batch.
type inspection struct {
	*Check
	index    int32     // of the current record
	payloads *payloads // nil if they are checked later
}

// field holds what an inspection knows about the keys, or about the values.
type field struct {
	key    bool
	passed idSet // need no further check
	// The most recent ID and its schema. If current is set, the schema may reject this batch.
	cached  bool
	id      schemaapi.ID
	schema  *schemaapi.Schema
	current bool
}

// Inspect checks the schema IDs of a valid batch against the cached schemas. It runs on the connection's
// reader, so it leaves the payloads to Submit.
func (c *Check) Inspect(h batch.Header, body []byte) {
	if c.Policy == nil {
		return
	}
	c.fingerprint = fingerprint{c.Partition.Partition, h.BaseSequence, h.ProducerID, h.BaseTimestamp}
	c.bodyBytes = len(body)
	c.inspect(body, nil)
}

// inspect replaces the findings. If p is nil, it checks no payloads.
func (c *Check) inspect(body []byte, p *payloads) {
	c.findings = findings{}
	in := inspection{Check: c, payloads: p}
	in.records(body)
}

func (in *inspection) records(b []byte) {
	keys, values := field{key: true}, field{}
	checkKeys, checkValues := in.Policy.Key != "", in.Policy.Value != ""
	for end := 0; end < len(b); in.index++ {
		size, at := varint(b, end)
		end = at + size
		keyLen, keyAt := varint(b, skipVarint(b, skipVarint(b, at+1))) // after the attributes and both deltas
		valueLen, valueAt := varint(b, keyAt+max(keyLen, 0))
		var ofKey, ofValue []byte
		if at = valueAt + max(valueLen, 0); end-at > len(keyHeader) {
			ofKey, ofValue = idHeaders(b, at)
		}
		if checkKeys && keyLen >= 0 && (ofKey != nil || !keys.passed.starts(b, keyAt, keyLen)) {
			in.check(&keys, b[keyAt:keyAt+keyLen], ofKey)
		}
		if checkValues && valueLen >= 0 && (ofValue != nil || !values.passed.starts(b, valueAt, valueLen)) {
			in.check(&values, b[valueAt:valueAt+valueLen], ofValue)
		}
		if !checkKeys && end-at == 1 { // the next records probably have no headers either
			var skipped int32
			end, skipped = values.passed.skipPassed(b, end)
			in.index += skipped
		}
	}
}

// check checks a key or a value. header is its schema ID header, which takes precedence, or nil.
func (in *inspection) check(f *field, data, header []byte) {
	prefixed, malformed := data, errNoID
	if header != nil {
		prefixed, malformed = header, errBadHeader
	}
	id, payload, ok := splitID(prefixed)
	if !ok {
		in.violate(f, malformed, in.Enforces())
		return
	}
	if !f.cached || f.id != id {
		in.load(f, id)
	}
	switch {
	case f.schema == nil || f.schema.Rejection != nil && !f.current:
		in.want(f)
	case f.schema.Rejection != nil:
		in.violate(f, f.schema.Rejection, in.Enforces())
	case in.payloads == nil && (in.Policy.Payload || f.schema.Subject == nil):
		in.unchecked = in.Policy.Payload
		if prefixed[0] == magicNumber {
			f.passed.add(uint32(id.Number))
		}
	case header != nil: // the header ends with Protobuf's message indexes
		in.checkPayload(f, slices.Concat(payload, data))
	default:
		in.checkPayload(f, payload)
	}
}

func (in *inspection) checkPayload(f *field, payload []byte) {
	var err error
	if f.schema.Subject != nil {
		err = f.schema.Subject(payload)
	}
	rejects, certain := in.Enforces(), f.current
	if err == nil && in.Policy.Payload {
		var checked bool
		checked, err = in.payloads.validate(f.schema.Payload, payload)
		in.unchecked = in.unchecked || !checked
		rejects = in.Policy.Mode == schemaapi.Reject
		// After a restore, the ID may have another schema. During an outage, the cached schema decides.
		certain = certain || !rejects || in.expired
	}
	switch {
	case err == nil:
	case certain:
		in.violate(f, err, rejects)
	default:
		in.want(f)
	}
}

func (in *inspection) query(f *field) schemaapi.Query {
	return schemaapi.Query{Topic: in.Topic, Key: f.key, Strategy: in.Policy.Strategy(f.key), ID: f.id}
}

// load reads the schema of an ID from the cache.
func (in *inspection) load(f *field, id schemaapi.ID) {
	f.cached, f.id, f.schema = true, id, nil
	in.s.mu.RLock()
	defer in.s.mu.RUnlock()
	e := in.topic.entries[in.query(f)]
	if e == nil {
		return
	}
	first, retried := in.topic.retried[in.fingerprint]
	if !retried || first.lookups > in.arrival.lookups {
		first = in.arrival
	}
	f.schema = e.schema
	f.current = e.succeeded > first.lookups || !in.Enforces() && e.succeeded > 0 && in.arrival.at.Sub(e.succeededAt) < countedAge
}

func (in *inspection) want(f *field) {
	if q := in.query(f); len(in.wanted) < wantedMax && !slices.Contains(in.wanted, q) {
		in.wanted = append(in.wanted, q)
	}
}

func (in *inspection) violate(f *field, cause error, rejects bool) {
	in.violations++
	n := len(in.rejections)
	listed := rejects && n < recordErrorsMax && (n == 0 || in.rejections[n-1].Index != in.index)
	if !listed && in.reason != "" {
		return
	}
	name := "value"
	if f.key {
		name = "key"
	}
	reason := shorten(fmt.Sprintf("invalid %s: %v", name, cause))
	if n == 0 {
		in.reason = reason
	}
	if listed {
		message := fmt.Sprintf("record %d of the batch failed schema validation: %s", in.index, reason)
		in.rejections = append(in.rejections, batch.RecordError{Index: in.index, Message: message})
	}
}

// shorten limits a text that contains a client's data.
func shorten(text string) string {
	if len(text) > textBytesMax {
		text = text[:textBytesMax] + "…"
	}
	return strings.ToValidUTF8(text, "?")
}
