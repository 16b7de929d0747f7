package ksqltest

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/exec"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

// script is one case of a file in which the comment "--@test: name" starts each case.
type script struct {
	name    string
	pieces  []parser.Piece
	fails   bool   // the case expects an error
	message string // ksqlDB's message for that error
	missing string // a file that RUN SCRIPT needs and that does not exist
}

// LoadScripts reads a file of scripts. RUN SCRIPT finds its file in the same directory or in the
// parent directory.
func LoadScripts(path string) ([]Case, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var scripts []*script
	for _, piece := range parser.Split(string(text)) {
		for _, comment := range piece.Comments {
			directive, value, _ := strings.Cut(strings.TrimSpace(comment), ":")
			switch value = strings.TrimSpace(value); {
			case directive == "--@test":
				scripts = append(scripts, &script{name: value})
			case len(scripts) == 0:
			case directive == "--@expected.error":
				scripts[len(scripts)-1].fails = true
			case directive == "--@expected.message":
				scripts[len(scripts)-1].fails, scripts[len(scripts)-1].message = true, value
			}
		}
		if len(scripts) > 0 {
			if err := scripts[len(scripts)-1].add(piece, filepath.Dir(path)); err != nil {
				return nil, err
			}
		}
	}
	cases := make([]Case, len(scripts))
	for i, s := range scripts {
		if cases[i] = (Case{File: path, Name: s.name, Run: s.check}); s.missing != "" {
			cases[i].Skip = "the directory does not have the script " + s.missing
		}
	}
	return cases, nil
}

// add appends a statement, or the statements of the file that it runs.
func (s *script) add(piece parser.Piece, directory string) error {
	stmt, _, _ := piece.Parse(parser.Options{})
	run, ok := stmt.(*ast.RunScript)
	if !ok {
		s.pieces = append(s.pieces, piece)
		return nil
	}
	for _, in := range []string{directory, filepath.Dir(directory)} {
		if text, err := os.ReadFile(filepath.Join(in, filepath.Base(run.Path))); !errors.Is(err, fs.ErrNotExist) {
			s.pieces = append(s.pieces, parser.Split(string(text))...)
			return err
		}
	}
	s.missing = run.Path
	return nil
}

func (s *script) check() error {
	err := s.run()
	switch {
	case !s.fails:
		return err
	case sqlerr.ReasonOf(err) == sqlerr.Assertion && (s.message == "" || strings.HasPrefix(s.message, "Expected") || strings.HasPrefix(s.message, "Unexpected")):
		return nil
	}
	return SameReason(err, s.message)
}

// playback is one run of a script. Each record passes through all running queries before the next
// statement.
type playback struct {
	*trial
	running  map[string]*runningQuery
	asserted map[string]int // how many records of each topic ASSERT has read
}

type runningQuery struct {
	plan   *plan.Query
	driver *streamstest.Driver
	output *streamstest.Out[[]byte, []byte] // nil without a sink
	fed    map[string]int                   // how many records of each topic the query has read
}

func (s *script) run() (err error) {
	defer catch(&err)
	r := &trial{translation: &translation{}, registry: format.NewMemoryRegistry(), partitions: map[string]int32{}, written: map[string][]streams.Message{}}
	r.env = plan.Env{Catalog: catalog.New(), World: r, Settings: map[string]string{}, Strict: true, Revision: plan.Newest}
	p := &playback{r, map[string]*runningQuery{}, map[string]int{}}
	for _, piece := range s.pieces {
		if err := p.play(piece); err != nil {
			return fmt.Errorf("%s\n%w", piece.Text, err)
		}
		p.reconcile()
		p.deliver()
	}
	return nil
}

func (p *playback) play(piece parser.Piece) error {
	stmt, _, err := piece.Parse(parser.Options{})
	switch stmt := stmt.(type) {
	case *ast.Set:
		p.env.Settings[stmt.Name] = stmt.Value
	case *ast.Unset:
		delete(p.env.Settings, stmt.Name)
	case *ast.AssertValues:
		return p.assertValues(stmt)
	case *ast.AssertSource:
		return p.assertSource(stmt)
	case nil:
		return err
	default:
		return p.execute(piece)
	}
	return nil
}

// reconcile starts, replaces and stops queries according to the catalog.
func (p *playback) reconcile() {
	next := map[string]*runningQuery{}
	for _, entry := range p.env.Catalog.Queries() {
		q, planned := p.running[entry.ID], plan.Of(entry)
		if q == nil || q.plan != planned {
			topology := must(exec.Persistent(planned, p.execEnv("query_"+entry.ID)))
			if q != nil {
				q.driver.Replace(topology.Topology)
			} else {
				q = &runningQuery{driver: streamstest.New(stopper{}, topology.Topology, streamstest.OnFailure(topology.OnFailure)), fed: map[string]int{}}
				for _, s := range planned.Sources { // a new query starts at the end of its topics
					q.fed[s.Topic] = len(p.written[s.Topic])
				}
			}
			if q.plan = planned; q.output == nil && planned.Sink != nil {
				q.output = streamstest.Output(q.driver, planned.Sink.Topic, streams.Bytes{}, streams.Bytes{})
			}
		}
		next[entry.ID] = q
	}
	p.running = next
}

// deliver feeds the new records to the queries, until no query writes any more.
func (p *playback) deliver() {
	for again := true; again; {
		again = false
		for _, entry := range slices.DeleteFunc(p.env.Catalog.Queries(), func(q *catalog.Query) bool { return q.Paused }) {
			q := p.running[entry.ID]
			for _, s := range q.plan.Sources {
				for ; q.fed[s.Topic] < len(p.written[s.Topic]); q.fed[s.Topic]++ {
					m := p.written[s.Topic][q.fed[s.Topic]]
					streamstest.Input(q.driver, s.Topic, streams.Bytes{}, streams.Bytes{}).SendBytes(m.Key, m.Value, time.UnixMilli(m.Time))
				}
			}
			if q.output == nil {
				continue
			}
			for _, out := range q.output.Read() {
				again = true
				p.written[out.Topic] = append(p.written[out.Topic], streams.Message{Key: out.Key, Value: out.Value, Time: out.Time.UnixMilli()})
			}
		}
	}
}
