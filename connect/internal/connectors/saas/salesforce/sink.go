package salesforce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

const (
	// batchMax is the maximum number of records in an sObject Collections request.
	batchMax = 200
	// lookupBytesMax limits the external IDs in one query. A URL may have 16,384 bytes.
	lookupBytesMax = 12000
)

// sink writes records to an object, or publishes them as platform events.
type sink struct {
	*sdk.Task
	api    *session
	object *object
	// external is the external ID field, or nil.
	external *field
	ignored  map[string]bool // by lower-case name
	warned   map[string]bool
	// tolerant means that an invalid record is known not to fail the task.
	tolerant bool
}

func copyOf(c *sdk.Config, _ string) sdk.Copy {
	return sdk.Copy{Mode: sdk.Upserts, Name: "the object " + c.Text(objectKey), AppliesPartial: true}
}

func checkSink(ctx context.Context, c *sdk.Config) []sdk.Problem {
	if named := c.Text(externalKey) != ""; named != c.Bool(useExternalKey) || !named && c.Lower(operationKey) == opUpsert {
		return problem(externalKey, fmt.Errorf("upserts and external IDs require both %s=true and %s", useExternalKey, externalKey))
	}
	return inspect(ctx, c, func(api *session) []sdk.Problem {
		s, key := &sink{Task: &sdk.Task{Config: c}, api: api}, objectKey
		err := s.describe(ctx)
		if s.object != nil {
			key = externalKey
		} else if c.Given(eventKey) {
			key = eventKey
		}
		return problem(key, err)
	})
}

func openSink(ctx context.Context, t *sdk.Task) (sdk.SinkTask, error) {
	s := &sink{Task: t, api: newSession(t.Config, t.Now), ignored: map[string]bool{}, warned: map[string]bool{}}
	s.tolerant = t.Config.Lower(onErrorKey) != "fail"
	for _, name := range append(t.Config.List(ignoreKey), objectTypeField, eventTypeField, replayField, headerField) {
		s.ignored[strings.ToLower(name)] = true
	}
	if err := withRetries(ctx, t, func() error { return s.describe(ctx) }); err != nil {
		s.api.close()
		return nil, err
	}
	return s, nil
}

func (s *sink) describe(ctx context.Context) error {
	o, err := s.api.describe(ctx, cmp.Or(s.Config.Text(objectKey), strings.TrimPrefix(s.Config.Text(eventKey), "/event/")))
	if err != nil {
		return err
	}
	s.object = o
	if name := s.Config.Text(externalKey); name != "" {
		f := o.field(name)
		if f == nil || !f.ExternalID && !f.IDLookup || f.Type == "id" {
			return fmt.Errorf("%s has no external ID field %s: mark the field as External ID, and grant access to it", o.Name, name)
		}
		s.external = f
	}
	return nil
}

// Put divides the records into batches with distinct keys, so one query can find the record IDs of a batch.
func (s *sink) Put(ctx context.Context, records []sdk.Record) error {
	var batch []*row
	keys, keyBytes, described := map[string]bool{}, 0, false
	flush := func(end int) error {
		n, err := s.write(ctx, batch)
		err = sdk.Partly(end-len(batch)+n, err)
		batch, keys, keyBytes = nil, map[string]bool{}, 0
		return err
	}
	for i, record := range records {
		if record.Value.Value == nil && s.Config.Lower(onNullKey) == "ignore" {
			s.Skip(record, "the record is a tombstone, and "+onNullKey+" is ignore")
			batch = append(batch, &row{done: true})
			continue
		}
		r := s.parse(record)
		if errors.Is(r.err, errUnknownField) && !described { // the field may be new
			if err := withRetries(ctx, s.Task, func() error { return s.describe(ctx) }); err != nil {
				return sdk.Partly(i-len(batch), err)
			}
			r, described = s.parse(record), true
		}
		key, size := strings.ToLower(r.key), len(url.QueryEscape(quote(r.key)+","))
		if s.external != nil && key != "" {
			key = strings.ToLower(s.normalize(r.key))
		}
		if len(batch) >= batchMax || (key != "" && keys[key]) || keyBytes+size > lookupBytesMax {
			if err := flush(i); err != nil {
				return err
			}
		}
		batch, keys[key], keyBytes = append(batch, r), true, keyBytes+size
	}
	return flush(len(records))
}

// write writes or rejects the rows in order, and returns how many it has handled. Unless errors are
// tolerated, it sends no row that follows a rejected row, so a task that restarts there inserts nothing twice.
func (s *sink) write(ctx context.Context, rows []*row) (handled int, err error) {
	for handled < len(rows) {
		switch r := rows[handled]; {
		case r.done:
		case r.err != nil && s.Config.Lower(onErrorKey) != "fail":
			s.Skip(r.record, "the record is invalid, and "+onErrorKey+" is "+s.Config.Lower(onErrorKey))
		case r.err != nil:
			if err := s.Reject(ctx, r.record, r.err); err != nil {
				return handled, err
			}
			s.tolerant = true
		default:
			if err := withRetries(ctx, s.Task, func() error { return s.send(ctx, rows[handled:]) }); err != nil {
				return handled, err
			}
			continue
		}
		handled++
	}
	return handled, nil
}

func (s *sink) Flush(context.Context) (map[sdk.TopicPartition]int64, error) { return nil, nil }

func (s *sink) Close() error {
	s.api.close()
	return nil
}
