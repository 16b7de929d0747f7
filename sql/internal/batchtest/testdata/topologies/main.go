// Command topologies runs the Streams applications of TestDefaults. It uses only names that version 0.5.0 has too,
// and leaves every option at its default.
//
// Its argument is the address of a broker. It prints its own address. POST starts the application that the body
// describes, and GET /ID returns its status.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/moldau/moldau/streams"
)

// spec is documented in the test, as topologySpec.
type spec struct {
	App, Suffix          string
	Above                *int64
	Join, Kind           string
	Rekey                bool
	WithinMs             int64
	GroupBy              string
	Window               string
	SizeMs, AdvanceMs    int64
	GraceMs              int64
	Final                bool
	OnFailure, SinkTopic string
}

type row struct {
	K, G    *string
	N, M, C *int64
}

type totals struct{ Count, Sum int64 }

type stream = streams.Stream[string, row]

func millis(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

func orZero[T any](p *T) (v T) {
	if p != nil {
		return *p
	}
	return v
}

func pair(a, b *row) row {
	return row{K: orZero(a).K, G: orZero(b).G, N: orZero(a).N, M: orZero(b).M}
}

func (s spec) joiner() streams.Joiner[row, row, row] {
	switch s.Kind {
	case "LEFT":
		return streams.Left(func(a row, b *row) row { return pair(&a, b) })
	case "FULL":
		return streams.Outer(pair)
	}
	return streams.Inner(func(a, b row) row { return pair(&a, &b) })
}

func (s spec) keeps(_ string, r row) bool { return s.Above == nil || (r.N != nil && *r.N > *s.Above) }

func (s spec) group(_ string, r row) string {
	if s.GroupBy == "g" {
		return orZero(r.G)
	}
	return orZero(r.K)
}

func (s spec) table(b *streams.Builder, name string) streams.Table[string, row] {
	return streams.TableFrom(b, name+s.Suffix, streams.String{}, streams.JSON[row]{})
}

func (s spec) stream(b *streams.Builder, name string) stream {
	return streams.From(b, name+s.Suffix, streams.String{}, streams.JSON[row]{}).Present().Keyed()
}

func (s spec) joined(b *streams.Builder) stream {
	rows := s.stream(b, "s").Filter(s.keeps)
	if s.Rekey {
		rows = streams.SelectKey(rows, func(_ string, r row) string { return orZero(r.G) })
	}
	switch s.Join {
	case "table":
		return streams.JoinTable(rows, "lookup", s.table(b, "t"), s.joiner())
	case "streams":
		within := streams.Within(millis(s.WithinMs)).Grace(millis(s.GraceMs))
		return streams.JoinStreams(rows, s.stream(b, "r"), "pairs", within, s.joiner())
	}
	return rows
}

func (s spec) windows() streams.Windows {
	w := streams.Tumbling(millis(s.SizeMs))
	switch s.Window {
	case "HOPPING":
		w = streams.Hopping(millis(s.SizeMs), millis(s.AdvanceMs))
	case "SESSION":
		w = streams.Sessions(millis(s.SizeMs / 2))
	}
	w = w.Grace(millis(s.GraceMs))
	if s.Final {
		return w.Suppress()
	}
	return w
}

var sums = streams.Fold[string, row, totals]{
	Add:    func(_ string, r row, t totals) totals { return totals{t.Count + 1, t.Sum + orZero(r.N)} },
	Remove: func(_ string, r row, t totals) totals { return totals{t.Count - 1, t.Sum - orZero(r.N)} },
	Merge:  func(_ string, a, b totals) totals { return totals{a.Count + b.Count, a.Sum + b.Sum} },
}

// write writes rows with JSON keys. A nil result deletes its row.
func write[K, V any](s spec, results streams.Stream[K, V], result func(K, V) *row) {
	streams.Map(results, func(key K, value V) ([]byte, []byte) {
		id, _ := json.Marshal(map[string]any{"ID": key})
		r := result(key, value)
		if r == nil {
			return id, nil
		}
		text, _ := json.Marshal(r)
		return id, text
	}).To(s.SinkTopic)
}

func groupRow(key string, t totals) *row {
	if t.Count == 0 {
		return nil
	}
	return &row{K: &key, N: &t.Count, C: &t.Sum}
}

func windowRow(key streams.Windowed[string], t totals) *row {
	r := groupRow(key.Key, t)
	if r != nil {
		r.M = new(key.Start.UnixMilli())
	}
	return r
}

func (s spec) build() (*streams.Topology, error) {
	b := streams.New(s.App)
	streams.Use(b, streams.JSON[row]{})
	streams.Use(b, streams.JSON[totals]{})
	switch {
	case s.Join == "tables":
		joined := streams.JoinTables(s.table(b, "t").Filter(s.keeps), s.table(b, "u"), s.joiner())
		grouped := streams.GroupTable(joined, func(key string, r row) (string, row) { return s.group(key, r), r })
		write(s, streams.Aggregate(grouped, "totals", sums).ToStream(), groupRow)
	case s.GroupBy == "":
		write(s, s.joined(b), func(_ string, r row) *row { return &r })
	case s.Window == "":
		write(s, streams.Aggregate(s.grouped(b), "totals", sums).ToStream(), groupRow)
	default:
		write(s, streams.AggregateWindows(s.grouped(b).Windowed(s.windows()), "totals", sums).ToStream(), windowRow)
	}
	return b.Build()
}

func (s spec) grouped(b *streams.Builder) streams.Grouped[string, row] {
	byOwnKey := s.GroupBy == "k" && s.Join == "" && !s.Rekey
	if byOwnKey {
		return s.joined(b).Group()
	}
	return streams.GroupBy(s.joined(b), s.group)
}

// instance is an application, and the error with which it has stopped.
type instance struct {
	app *streams.App
	err error
}

var instances sync.Map

func start(r *http.Request) error {
	var s spec
	err := json.NewDecoder(r.Body).Decode(&s)
	if err != nil {
		return err
	}
	topology, err := s.build()
	if err != nil {
		return err
	}
	cfg := streams.Config{Brokers: os.Args[1:], Logger: slog.Default().With("app", s.App)}
	decision, chosen := map[string]streams.Decision{"Skip": streams.Skip, "DeadLetter": streams.DeadLetter}[s.OnFailure]
	if chosen {
		cfg.OnFailure = func(streams.Failure) streams.Decision { return decision }
	}
	app, err := streams.NewApp(topology, cfg)
	if err != nil {
		return err
	}
	instances.Store(s.App, instance{app: app})
	go func() { instances.Store(s.App, instance{app, app.Run(context.Background())}) }()
	return nil
}

func report(w http.ResponseWriter, r *http.Request) {
	found, _ := instances.Load(r.PathValue("app"))
	var status struct {
		Error string
		Late  int64
	}
	if err := found.(instance).err; err != nil {
		status.Error = err.Error()
	}
	for _, task := range found.(instance).app.Status().Tasks {
		status.Late += task.Stats.Late
	}
	_ = json.NewEncoder(w).Encode(status)
}

func main() {
	slog.SetLogLoggerLevel(slog.LevelWarn)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(listener.Addr())
	http.HandleFunc("GET /{app}", report)
	http.HandleFunc("POST /", func(w http.ResponseWriter, r *http.Request) {
		if err := start(r); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	})
	log.Fatal(http.Serve(listener, nil))
}
