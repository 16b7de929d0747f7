package connect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk/sdktest/roundtrip"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// delivery describes what a destination holds.
type delivery int

const (
	atLeastOnce delivery = iota
	exactlyOnce
	latestByKey
)

// groupRows is the number of consecutive records with the same key that a sink appends. An object of
// that size is therefore always completed.
const groupRows = 5

// newRow returns a row with a new value.
func (s *system) newRow(id string) fakes.Row {
	s.serial++
	values := []string{id, fmt.Sprint("č", s.serial)}
	if s.widened {
		values = append(values, fmt.Sprint("x", s.serial))
	}
	row := fakes.Row{}
	for i := range min(len(values), len(s.columns)) {
		row[s.columns[i]] = values[i]
	}
	return row
}

func (s *system) encode(value any) []byte {
	text, err := json.Marshal(value)
	s.check(err)
	return text
}

// decode returns the string fields of JSON lines.
func (s *system) decode(lines string) (rows []fakes.Row) {
	for line := range strings.Lines(lines) {
		var object map[string]any
		if err := json.Unmarshal([]byte(line), &object); err != nil {
			s.t.Fatalf("the copy has the line %q: %v", line, err)
		}
		row := fakes.Row{}
		for _, name := range s.columns {
			row[name], _ = object[name].(string)
		}
		rows = append(rows, row)
	}
	return rows
}

// compare describes how the rows whose IDs start with a prefix differ.
func (s *system) compare(got, want []fakes.Row, prefix string, mode delivery) error {
	render := func(rows []fakes.Row) (lines []string) {
		for _, row := range rows {
			var cells []string
			for _, name := range s.columns {
				cells = append(cells, row[name])
			}
			if strings.HasPrefix(cells[0], prefix) || cells[0] == "" {
				lines = append(lines, strings.Join(cells, "|"))
			}
		}
		slices.Sort(lines)
		return lines
	}
	surplus := render(got)
	if mode == atLeastOnce {
		surplus = slices.Compact(surplus)
	}
	var missing []string
	for _, line := range render(want) {
		if at, found := slices.BinarySearch(surplus, line); found {
			surplus = slices.Delete(surplus, at, at+1)
		} else {
			missing = append(missing, line)
		}
	}
	return wait.Expect(len(missing)+len(surplus) == 0, "%d rows are missing: %.200s; %d are surplus: %.200s", len(missing), fmt.Sprint(missing), len(surplus), fmt.Sprint(surplus))
}

func (s *system) createTopics(partitions int32, topics ...string) {
	created, err := kadm.NewClient(s.trip.Client).CreateTopics(s.t.Context(), partitions, 1, nil, topics...)
	s.check(errors.Join(err, created.Error()))
}

// topics returns the topics of a sink. Refilter adds and removes the second topic.
func (s *system) topics() []string { return []string{s.trip.Name + "a", s.trip.Name + "b"} }

// sink completes the subject of a sink. read returns the copy of a topic. It may include the rows of
// the other topic.
func (s *system) sink(mode delivery, read func(topic string) []fakes.Row) {
	topics := s.topics()
	s.createTopics(3, topics...)
	s.set("topics=%s consumer.override.session.timeout.ms=6000", topics[0])
	var want []fakes.Row
	s.Write = func(ctx context.Context) error {
		var records []*kgo.Record
		for _, topic := range topics {
			records = append(records, s.draw(topic, mode, &want)...)
		}
		return s.trip.Client.ProduceSync(ctx, records...).FirstErr()
	}
	s.Objects = func() []string { return strings.Split(s.Connectors[role]["topics"], ",") }
	s.Compare = func(_ context.Context, topic string) error { return s.compare(read(topic), want, topic, mode) }
	s.Events[roundtrip.Refilter] = func(ctx context.Context) error {
		return s.trip.Configure(ctx, role, map[string]string{"topics": strings.Join(topics[:3-len(s.Objects())], ",")})
	}
}

// draw returns new records for a topic, and applies them to the expected rows.
func (s *system) draw(topic string, mode delivery, want *[]fakes.Row) (records []*kgo.Record) {
	var id string
	for left := groupRows * (1 + s.trip.Random.IntN(3)); left > 0; left-- {
		if mode == latestByKey || left%groupRows == 0 {
			id = fmt.Sprint(topic, s.trip.Random.IntN(20))
		}
		record := &kgo.Record{Topic: topic, Key: s.encode(fakes.Row{s.columns[0]: id})}
		if s.Connectors[role]["key.converter"] == "string" {
			record.Key = []byte(id)
		}
		records = append(records, record)
		if mode == latestByKey {
			*want = slices.DeleteFunc(*want, func(row fakes.Row) bool { return row[s.columns[0]] == id })
			if left > 1 && s.trip.Random.IntN(5) == 0 {
				continue
			}
		}
		row := s.newRow(id)
		record.Value = s.encode(row)
		*want = append(*want, row)
	}
	return records
}

// reloads defines the restore of a sink's destination.
func (s *system) reloads(backup func() (restore func())) {
	s.Events[roundtrip.Restore] = s.trip.Reloading(role, backup)
}

// feed holds the rows of a source system, and the rows of the topic to which they are copied.
type feed struct {
	*system
	want, got []fakes.Row
	reader    *kgo.Client
}

// source completes the subject of a source, whose topic has the name of the seed. add stores new rows.
func (s *system) source(add func([]fakes.Row)) *feed {
	s.createTopics(1, s.trip.Name)
	reader, err := kgo.NewClient(append(slices.Clone(s.trip.Client.Opts()), kgo.ConsumeTopics(s.trip.Name))...)
	s.check(err)
	s.t.Cleanup(reader.Close)
	f := &feed{system: s, reader: reader}
	s.Write = func(context.Context) error {
		var rows []fakes.Row
		for range 1 + s.trip.Random.IntN(30) {
			rows = append(rows, s.newRow(fmt.Sprint("row", s.serial)))
		}
		add(rows)
		f.want = append(f.want, rows...)
		return nil
	}
	s.Objects = func() []string { return []string{s.trip.Name} }
	s.Compare = func(context.Context, string) error { return s.compare(f.read(), f.want, "row", atLeastOnce) }
	return f
}

// restores defines the restore of a source system. backup copies the system, and returns the function that
// restores the copy. The topic retains the rows that the restore removes. If update is not nil, it replaces
// the first row before the restore, so the topic must receive the old version of that row again.
func (f *feed) restores(backup func() (restore func()), update func(fakes.Row)) {
	f.set("reread.on.suspected.restore=true") // these servers cannot prove every restore
	f.Events[roundtrip.Restore] = func(ctx context.Context) error {
		err := f.trip.Settle(ctx)
		if err != nil {
			return err
		}
		restore, old := backup(), f.want[0]
		err = f.trip.Write(ctx)
		if update != nil {
			f.want = append(f.want, f.newRow(old[f.columns[0]]))
			update(maps.Clone(f.want[len(f.want)-1]))
		}
		err = errors.Join(err, f.trip.Settle(ctx))
		if err != nil {
			return err
		}
		if update != nil {
			f.got = slices.DeleteFunc(f.got, func(row fakes.Row) bool { return row[f.columns[1]] == old[f.columns[1]] })
		}
		rewind := func(ctx context.Context) error {
			f.trip.Note("-- restore the server")
			restore()
			return f.trip.Write(ctx)
		}
		if f.toss() {
			return f.trip.Down(ctx, rewind)
		}
		return rewind(ctx)
	}
}

// read returns the rows that have arrived so far.
func (f *feed) read() []fakes.Row {
	for f.reader.BufferedFetchRecords() > 0 {
		fetches := f.reader.PollFetches(f.t.Context())
		f.check(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { f.got = append(f.got, f.decode(string(r.Value))...) })
	}
	return f.got
}

// lines returns rows as JSON lines.
func (s *system) lines(rows []fakes.Row) (text string) {
	for _, row := range rows {
		text += string(s.encode(row)) + "\n"
	}
	return text
}
