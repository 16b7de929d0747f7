package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/kafkaclient/topicchange"
	"github.com/moldau/moldau/internal/client/kafkaclient/violation"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/command"
	"github.com/moldau/moldau/sql/internal/exec"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/setting"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

// authorizeInsert returns an error unless the caller may write rows to a source.
func (e *Engine) authorizeInsert(ctx context.Context, s *catalog.Source) error {
	if !e.settings.Bool(setting.InsertEnabled) {
		return sqlerr.New(sqlerr.Unsupported, nil, "inserting values is disabled by %s", setting.InsertEnabled)
	}
	return e.requireWritable(ctx, opWrite, s.Topic)
}

func (s *Session) insertValues(ctx context.Context, stmt *ast.InsertValues) error {
	e := s.e
	r, err := withState(ctx, e, func(st *state) (*plan.Row, error) {
		return plan.Values(st.env(s.settings(), world{ctx, e}, command.NewestRules), stmt)
	})
	if err != nil {
		return err
	}
	if err := e.authorizeInsert(ctx, r.Source); err != nil {
		return err
	}
	key, value, err := exec.EncodeRow(r, exec.Env{Registry: format.Remote(e.life, e.schemas)})
	if err != nil {
		return encodingError(stmt, err)
	}
	record := &kgo.Record{Topic: r.Source.Topic, Key: key, Value: value}
	if r.HasTime {
		record.Timestamp = time.UnixMilli(r.Time)
	}
	done := make(chan error, 1)
	go func() { done <- e.producer.ProduceSync(ctx, e.host.Clock, e.callerClient(ctx), record).FirstErr() }()
	select {
	case err = <-done:
		err = wrapWrite(record.Topic, err)
	case <-ctx.Done():
		err = errorf(Unavailable, "the cluster has not confirmed the row, which may still be written")
	}
	return violation.Explain(ctx, e.callerClient(ctx), r.Source.Topic, err)
}

// encodingError returns the error for a row that cannot be encoded.
func encodingError(at ast.Node, err error) error {
	if !errors.Is(err, format.ErrAltered) {
		return sqlerr.At(at, err)
	}
	return sqlerr.New(sqlerr.InsertSchema, at, "%v", err).
		Suggest("to write that record anyway, SET '%s'='%s'", setting.Rules, setting.KsqlDBRules)
}

// produce writes a record as the caller.
func (e *Engine) produce(ctx context.Context, r *kgo.Record, done func(error)) {
	cl := e.callerClient(ctx)
	cl.Produce(ctx, r, e.producer.Watch(cl, r.Topic, func(r *kgo.Record, err error) { done(wrapWrite(r.Topic, err)) }))
}

func wrapWrite(topic string, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, kerr.PolicyViolation) {
		err = admin.RequestError(err, admin.ProducePolicies)
	}
	return fmt.Errorf("cannot write to the topic %s: %w", topic, err)
}

// Inserter writes rows that are given as JSON objects to a stream or a table. It is not safe for
// concurrent use.
type Inserter struct {
	e          *Engine
	ctx        context.Context
	source     *catalog.Source
	columns    types.Schema // the key columns, the value columns and ROWTIME
	keys       int
	decoder    format.Decoder
	key, value format.Encoder
	explained  atomic.Bool // a rejected row has received the reason, which takes requests to find
	refreshDue clock.Mono  // when the partitions of the topic are looked up again
	// Close releases the Inserter. It fails the rows that have not been sent yet.
	Close func()
}

// Inserter returns an Inserter for a source. Its name is written as in a statement.
func (s *Session) Inserter(ctx context.Context, target string) (in *Inserter, err error) {
	e, name := s.e, identifier(target)
	in = &Inserter{e: e, refreshDue: e.host.Clock.Mono()}
	if in.source, err = withState(ctx, e, func(st *state) (*catalog.Source, error) { return findSource(st, ast.Ident{Name: name}) }); err != nil {
		return nil, err
	}
	if err := e.authorizeInsert(ctx, in.source); err != nil {
		return nil, err
	}
	if in.source.ReadOnly || in.source.Windowed() {
		return nil, sqlerr.New(sqlerr.ReadOnly, nil, "cannot insert into %s, because it is read-only or windowed", name)
	}
	s.audit(ctx, "insert into "+name)
	keys := in.source.Schema.With(types.RoleKey)
	in.keys, in.columns = len(keys), slices.Concat(keys, in.source.Schema.With(types.RoleValue), types.Schema{{Name: "ROWTIME", Type: types.BigInt}})
	registry := format.Remote(e.life, e.schemas)
	var errs [3]error
	exact := s.settings().Bool(setting.ExactIntegers) && !s.settings().Bool(setting.Strict)
	in.decoder, errs[0] = format.Target{Spec: format.Spec{Name: format.JSON}, Columns: in.columns, ExactIntegers: exact}.NewDecoder(nil)
	key, value := in.source.KeyTarget(registry), in.source.ValueTarget(registry)
	key.ReadsBack = s.settings().Standard()
	value.ReadsBack = key.ReadsBack
	in.key, errs[1] = key.NewEncoder()
	in.value, errs[2] = value.NewEncoder()
	if err := errors.Join(errs[:]...); err != nil {
		return nil, err
	}
	var cancel context.CancelCauseFunc
	in.ctx, cancel = context.WithCancelCause(ctx)
	in.Close = e.watch(in.ctx, cancel, opWrite, []string{in.source.Topic})
	return in, nil
}

// Reserve returns an empty reservation of the service's memory.
func (e *Engine) Reserve() *service.Reservation { return e.host.Reserve() }

// Context returns a context that is canceled when the caller may no longer write, or the server stops.
func (in *Inserter) Context() context.Context { return in.ctx }

// identifier returns the name that a possibly quoted identifier denotes.
func identifier(text string) string {
	if n := len(text); n >= 2 && (text[0] == '`' || text[0] == '"') && text[n-1] == text[0] {
		return strings.ReplaceAll(text[1:n-1], text[:1]+text[:1], text[:1])
	}
	return strings.ToUpper(text)
}

// Insert sends a row. Unless it returns an error, it calls done later with the outcome. done must not
// block.
func (in *Inserter) Insert(object []byte, done func(error)) error {
	if in.ctx.Err() != nil {
		return context.Cause(in.ctx)
	}
	now := in.e.host.Clock.Mono()
	if now >= in.refreshDue {
		_, err := in.e.producer.Refresh(in.ctx, in.e.host.Clock, in.e.callerClient(in.ctx), in.source.Topic)
		if err != nil {
			return wrapWrite(in.source.Topic, err)
		}
		in.refreshDue = now.Add(topicchange.MetadataAge)
	}
	r, err := in.decode(object)
	if err != nil {
		return err
	}
	record := &kgo.Record{Topic: in.source.Topic}
	if at := r[len(r)-1]; !at.IsNull() {
		record.Timestamp = time.UnixMilli(at.Int())
	}
	if in.keys > 0 {
		if record.Key, err = in.key.Append([]byte{}, r[:in.keys]); err != nil {
			return encodingError(ast.Pos{}, err)
		}
	}
	if record.Value, err = in.value.Append([]byte{}, r[in.keys:len(r)-1]); err != nil {
		return encodingError(ast.Pos{}, err)
	}
	in.e.produce(in.ctx, record, func(err error) {
		if errors.Is(err, kerr.InvalidRecord) && !in.explained.Swap(true) {
			go func() { done(violation.Explain(in.ctx, in.e.callerClient(in.ctx), record.Topic, err)) }()
			return
		}
		done(err)
	})
	return nil
}

func (in *Inserter) decode(object []byte) (row.Row, error) {
	var given map[string]json.RawMessage
	if err := json.Unmarshal(object, &given); err != nil || given == nil {
		return nil, sqlerr.New(sqlerr.Syntax, nil, "a row must be a JSON object")
	}
	fields := map[string]json.RawMessage{}
	for _, text := range slices.Sorted(maps.Keys(given)) {
		name := identifier(text)
		if in.columns.Index(name) < 0 && in.columns.Index(text) >= 0 {
			name = text
		}
		if in.columns.Index(name) < 0 {
			return nil, sqlerr.New(sqlerr.UnknownColumn, nil, "%s has no column %s that can be inserted", in.source.Name, name)
		}
		fields[name] = given[text]
	}
	for _, c := range in.columns[:in.keys] {
		if value := fields[c.Name]; value == nil || in.source.Kind == catalog.Table && string(value) == "null" {
			return nil, sqlerr.New(sqlerr.KeyMissing, nil, "the row has no value for the key column %s", c.Name)
		}
	}
	canonical, _ := json.Marshal(fields) // the values are valid JSON
	r := make(row.Row, len(in.columns))
	if _, err := in.decoder.Decode(canonical, r); err != nil {
		return nil, sqlerr.New(sqlerr.InsertSchema, nil, "the row does not match the columns of %s: %v", in.source.Name, err)
	}
	return r, nil
}
