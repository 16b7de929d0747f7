package opensearch

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/moldau/moldau/connect/sdk"
)

// idBytesMax is the maximum size of a document ID. A longer ID fails the whole bulk request.
const idBytesMax = 512

// outcome is the state of an action.
type outcome int

const (
	pending  outcome = iota // the server has not confirmed the action
	stored                  // the server has confirmed the action
	skipped                 // the configuration drops the record
	rejected                // the record can never be written
)

// document identifies a document.
type document struct{ index, id string }

// action is the entry of a bulk request for one record.
type action struct {
	document
	record  *sdk.Record
	op      string // index, update or delete
	version int64  // the external version, or 0 for none
	source  []byte // the line after the metadata line; nil for a delete

	outcome outcome
	reason  error // why the record is skipped or rejected
}

// append appends the lines of the action to a bulk request.
func (a *action) append(to []byte) []byte {
	to = append(append(append(to, `{"`...), a.op...), `":{"_index":`...)
	to = sdk.AppendQuoted(append(sdk.AppendQuoted(to, a.index), `,"_id":`...), a.id)
	if a.version > 0 { // with external_gte, a repeated request is not a conflict
		to = strconv.AppendInt(append(to, `,"version_type":"external_gte","version":`...), a.version, 10)
	}
	return append(append(to, "}}\n"...), a.source...)
}

// size returns the approximate size of the action in a bulk request.
func (a *action) size() int {
	const metadata = 90
	return len(a.index) + len(a.id) + len(a.source) + metadata
}

// newAction returns the action for a record. If the record is not to be sent, the action is already
// skipped or rejected.
func (s *sink) newAction(r *sdk.Record) *action {
	a := &action{record: r, op: "index", document: document{index: s.indexOf(r.Topic), id: fmt.Sprintf("%s+%d+%d", r.From.Topic, r.From.Partition, r.Offset)}}
	byKey, onNull := !s.Config.Bool("key.ignore"), s.Config.Lower("behavior.on.null.values")
	switch {
	case r.Value.Value != nil:
		if byKey && s.Config.Lower("write.method") == "upsert" {
			a.op = "update"
		}
	case onNull == "ignore":
		return a.resolve(skipped, errors.New("behavior.on.null.values=ignore"))
	case onNull == "fail":
		return a.resolve(rejected, errors.New("the record has no value: set behavior.on.null.values=delete to delete its document"))
	case !byKey:
		return a.resolve(skipped, errors.New("a tombstone identifies no document with key.ignore=true"))
	default:
		a.op = "delete"
	}
	if byKey {
		key, err := sdk.Cast(r.Key.Value, sdk.String)
		if a.id, _ = key.(string); err != nil || a.id == "" {
			return a.resolve(rejected, errors.Join(errors.New("the record has no key: set key.ignore=true to use the topic, partition and offset as the document ID"), err))
		}
		if a.op != "update" { // updates do not support external versions
			a.version = r.Offset + 1
		}
	}
	if len(a.id) > idBytesMax {
		return s.malformed(a, fmt.Errorf("the document ID has %d bytes, but the limit is %d: use a shorter key, or set key.ignore=true", len(a.id), idBytesMax))
	}
	if !utf8.ValidString(a.id) { // different keys would become the same ID
		return s.malformed(a, errors.New("the key is not valid UTF-8, so it cannot be a document ID: check key.converter"))
	}
	if err := a.encode(); err != nil {
		return a.resolve(rejected, err)
	}
	return a
}

func (s *sink) indexOf(topic string) string {
	if index, ok := s.indexes[topic]; ok {
		return index
	}
	return strings.ToLower(strings.ReplaceAll(s.Config.Text("index.name.format"), "${topic}", topic))
}

// encode sets the source line.
func (a *action) encode() error {
	if a.op == "delete" {
		return nil
	}
	body, err := sdk.JSON{TimesAsText: true}.Append(nil, a.record.Value)
	if err != nil {
		return err
	}
	if body[0] != '{' {
		return fmt.Errorf("a document must be an object, not a value of type %T", a.record.Value.Value)
	}
	if a.op == "update" {
		body = append(append([]byte(`{"doc_as_upsert":true,"doc":`), body...), '}')
	}
	a.source = append(body, '\n')
	return nil
}

func (a *action) resolve(o outcome, reason error) *action {
	a.outcome, a.reason = o, reason
	return a
}

// malformed applies behavior.on.malformed.documents to a document that the server never accepts.
func (s *sink) malformed(a *action, err error) *action {
	return s.drop(a, "behavior.on.malformed.documents", err)
}

// drop skips or rejects a record, as the given property specifies.
func (s *sink) drop(a *action, property string, err error) *action {
	behavior := s.Config.Lower(property)
	if behavior != "ignore" && behavior != "warn" {
		return a.resolve(rejected, err)
	}
	if behavior == "warn" {
		s.Logger.Warn("skipping a document", "topic", a.record.From.Topic, "partition", a.record.From.Partition, "offset", a.record.Offset, "error", err)
	}
	return a.resolve(skipped, fmt.Errorf("%s=%s: %w", property, behavior, err))
}
