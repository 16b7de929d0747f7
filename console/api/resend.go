package api

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/console/internal/deadletter"
	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/internal/codec/timeunit"
	"github.com/moldau/moldau/serde"
)

// draft is a record as the dialog that resends it shows it.
type draft struct {
	Fingerprint string `json:"fingerprint"`
	Timestamp   int64  `json:"timestamp"`
	Transaction string `json:"transaction,omitempty"` // as in records.Record
	// To is the suggested destination. It is empty for a dead letter that cannot return to its topic.
	To         string        `json:"to"`
	DeadLetter bool          `json:"deadLetter,omitempty"`
	Key        editor        `json:"key"`
	Value      editor        `json:"value"`
	Headers    []draftHeader `json:"headers"`
}

type draftHeader struct {
	Name  string `json:"name"`
	Value editor `json:"value"`
	// Failure is set if the header describes why the record became a dead letter.
	Failure bool `json:"failure,omitempty"`
}

// resendRequest names a record and the user's edits. All other bytes come from the record itself.
type resendRequest struct {
	Partition   int32  `json:"partition"`
	Offset      int64  `json:"offset"`
	Fingerprint string `json:"fingerprint"`
	To          string `json:"to"`
	ToPartition *int32 `json:"toPartition"`
	Key         *edit  `json:"key"`
	Value       *edit  `json:"value"`
	// Headers lists all headers of the new record. If it is nil, they are those of the source.
	Headers []headerEdit `json:"headers"`
}

// headerEdit is a header of the source, with its edits, or a new header.
type headerEdit struct {
	Source *int    `json:"source"` // the index in the source
	Name   *string `json:"name"`
	Value  *edit   `json:"value"`
}

// resendDraft returns a record in the form in which a user can edit it.
func resendDraft(r *request) (any, error) {
	partition, partitionErr := strconv.ParseInt(r.URL.Query().Get("partition"), 10, 32)
	offset, offsetErr := strconv.ParseInt(r.URL.Query().Get("offset"), 10, 64)
	if partitionErr != nil || offsetErr != nil {
		return nil, badRequest("a partition and an offset are required")
	}
	source, err := r.resendSource(int32(partition), offset)
	if err != nil {
		return nil, err
	}
	key, value := r.parts(source)
	d := draft{
		Fingerprint: fingerprint(source), Timestamp: source.Timestamp, Transaction: source.Transaction,
		To: r.PathValue("topic"), DeadLetter: deadletter.Is(source.Headers),
		Key: key.editor(), Value: value.editor(), Headers: []draftHeader{},
	}
	letter := deadletter.Parse(&kgo.Record{Key: source.Key, Value: source.Value, Headers: source.Headers})
	if d.DeadLetter {
		d.To, _ = letter.Destination("")
	}
	if letter.Incomplete { // its null value would be a tombstone in the original topic
		d.To = ""
	}
	own := letter.Headers // a subsequence of the source's headers
	for _, h := range source.Headers {
		isOwn := len(own) > 0 && own[0].Key == h.Key
		if isOwn {
			own = own[1:]
		}
		d.Headers = append(d.Headers, draftHeader{Name: h.Key, Value: headerPart(h).editor(), Failure: !isOwn})
	}
	return d, nil
}

// resend produces a copy of a record with the user's edits.
func resend(r *request) (any, error) {
	var w resendRequest
	err := body(r, &w)
	if err != nil {
		return nil, err
	}
	topic := r.PathValue("topic")
	out := &kgo.Record{Topic: cmp.Or(w.To, topic)}
	r.about = out.Topic
	if out.Topic != topic && len(r.masks()) > 0 {
		const text = "this topic has masked fields, so its messages cannot be sent to another topic"
		return nil, httpError{http.StatusForbidden, text}
	}
	source, err := r.resendSource(w.Partition, w.Offset)
	if err != nil {
		return nil, err
	}
	if fingerprint(source) != w.Fingerprint {
		const text = "another message now has this offset, because the topic was recreated or truncated: search again"
		return nil, httpError{http.StatusConflict, text}
	}
	err = r.applyEdits(out, source, &w)
	if err != nil {
		return nil, err
	}
	isSameKey := bytes.Equal(out.Key, source.Key) && (out.Key == nil) == (source.Key == nil)
	if w.ToPartition == nil && out.Topic == topic && isSameKey {
		w.ToPartition = &source.Partition
	}
	return r.produceOne(out, w.ToPartition)
}

// resendSource reads a record that the caller may copy.
func (r *request) resendSource(partition int32, offset int64) (*records.Record, error) {
	reader, err := r.api.reader(r)
	if err != nil {
		return nil, err
	}
	reader.Committed = false
	source, err := reader.At(r.Context(), r.api.Clock, partition, offset)
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot read the original message: %w", err)
	case source == nil:
		const text = "the original message was deleted or compacted: search for a newer one, or produce a new message"
		return nil, httpError{http.StatusNotFound, text}
	case source.View(r.masks(), false).Masked:
		return nil, httpError{http.StatusForbidden, "this message has masked fields, so you cannot resend it"}
	}
	return source, nil
}

// fingerprint distinguishes a record from another one at the same offset.
func fingerprint(rec *records.Record) string {
	hash := sha256.New()
	fmt.Fprintln(hash, rec.Timestamp)
	parts := [][]byte{rec.Key, rec.Value}
	for _, h := range rec.Headers {
		parts = append(parts, []byte(h.Key), h.Value)
	}
	for _, part := range parts {
		fmt.Fprintln(hash, len(part), part == nil)
		hash.Write(part)
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}

// parts returns the key and the value of a record.
func (r *request) parts(rec *records.Record) (key, value editable) {
	view := rec.View(nil, true)
	of := func(name string, data []byte, shown records.Part, idHeader string) editable {
		var header []byte
		at := slices.IndexFunc(rec.Headers, func(h kgo.RecordHeader) bool { return h.Key == idHeader })
		if at >= 0 {
			header = rec.Headers[at].Value
		}
		rewriter := func() (Encode, error) {
			if r.cluster.RewriterOf == nil {
				return nil, errNoRegistry
			}
			return r.cluster.RewriterOf(r.Context(), data, header)
		}
		return editable{name: name, data: data, shown: shown, rewriter: rewriter}
	}
	return of("key", rec.Key, view.Key, serde.KeyHeader), of("value", rec.Value, view.Value, serde.ValueHeader)
}

func headerPart(h kgo.RecordHeader) editable {
	view := (&records.Record{Value: h.Value}).View(nil, true)
	return editable{name: fmt.Sprintf("header %q", h.Key), data: h.Value, shown: view.Value}
}

// applyEdits sets the key, value and headers of out.
func (r *request) applyEdits(out *kgo.Record, source *records.Record, w *resendRequest) (err error) {
	out.Headers, err = editedHeaders(source.Headers, w.Headers)
	if err != nil {
		return err
	}
	apply := func(p editable, e *edit, idHeader string) ([]byte, error) {
		if e == nil || e.Subject == "" || e.Text == nil {
			return p.apply(e)
		}
		encode, err := r.partEncoder(p.name, e.Subject, timeunit.Schema)
		if err != nil {
			return nil, err
		}
		out.Headers = withoutSchemaID(out.Headers, idHeader, e.Subject)
		return encode([]byte(*e.Text))
	}
	key, value := r.parts(source)
	out.Key, err = apply(key, w.Key, serde.KeyHeader)
	if err != nil {
		return err
	}
	out.Value, err = apply(value, w.Value, serde.ValueHeader)
	return err
}

func editedHeaders(source []kgo.RecordHeader, edits []headerEdit) (headers []kgo.RecordHeader, err error) {
	if edits == nil {
		return source, nil
	}
	next := 0
	for _, e := range edits {
		var h kgo.RecordHeader
		if e.Source != nil {
			if *e.Source < next || *e.Source >= len(source) { // a repeated header would multiply the record's size
				return nil, badRequest(fmt.Sprintf("header %d of the original is missing or out of order", *e.Source))
			}
			h, next = source[*e.Source], *e.Source+1
		}
		if e.Name != nil {
			h.Key = *e.Name
		}
		h.Value, err = headerPart(h).apply(e.Value)
		if err != nil {
			return nil, err
		}
		headers = append(headers, h)
	}
	return headers, nil
}
