package file

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

// Source returns the connector that reads text lines, CSV or JSON lines from files.
func Source() *sdk.Connector {
	return &sdk.Connector{
		Name: "file-source", Classes: []string{"org.apache.kafka.connect.file.FileStreamSourceConnector"}, Kind: sdk.Source,
		Paths: func(c *sdk.Config) []sdk.Path {
			return []sdk.Path{{Key: "file", Name: c.Text("file"), Siblings: true}}
		},
		About: "reads lines of text, CSV or JSON from files",
		Config: []sdk.Key{
			{Name: "file", Need: true, Doc: "The file, directory or glob pattern to read, such as /data/*.csv."},
			{Name: "topic", Need: true, Doc: "The topic to write to."},
			{Name: "host",
				Doc: "The name of this host in offsets and in the header file.host. The default is its host name."},
			{Name: startKey, Check: isRegexp,
				Doc: "A regular expression for the first line of a record. Other lines join the preceding one."},
			{Name: joinWaitKey, Type: sdk.Long, Default: "5000", Min: 0, Max: 1 << 40,
				Doc: "How long a file must remain unchanged before its last joined record is read, in milliseconds."},
			{Name: "batch.size", Also: []string{"task.batch.size"}, Type: sdk.Number, Default: "2000", Min: 1, Max: 1_000_000, Doc: "The maximum number of records per poll."},
			{Name: "format", Default: "lines", OneOf: []string{"lines", "csv", "json"}, Doc: "The format of each line: plain text, a CSV row below a header, or a JSON value."},
			{Name: "encoding", Default: "UTF-8", Check: isEncoding, Doc: "The encoding of files without a byte-order mark, such as windows-1252 or ISO-8859-2. UTF-16 is detected automatically."},
			{Name: "csv.separator", Check: isSeparator, Doc: "The column separator. Use \\t for a tab. By default a comma, semicolon, tab or vertical bar is detected from each file's header."},
			{Name: "csv.skip.lines", Type: sdk.Number, Default: "0", Min: 0, Max: 10_000, Doc: "The number of lines to skip above the header, such as a title."},
			{Name: "csv.header.lowercase", Type: sdk.Bool, Default: "false", Doc: "Whether to convert column names to lowercase."},
			{Name: "last.line.wait.ms", Type: sdk.Long, Min: -1, Max: 1 << 40, Doc: "How long a file must remain unchanged before a last line without a line break is read, in milliseconds. -1 means never. The default is 5000 for CSV and JSON, and -1 for lines."},
			{Name: "poll.interval.ms", Type: sdk.Long, Default: "1000", Min: 1, Max: 1 << 40, Doc: "How often to check for new data after reaching the end of the files, in milliseconds."},
		},
		Adapt:      func(class string, values map[string]string) { values[classKey] = class },
		Check:      checkSource,
		OpenSource: openSource,
	}
}

func openSource(_ context.Context, t *sdk.Task) (sdk.SourceTask, error) {
	s := &source{
		task: t, host: t.Config.Text("host"),
		files: map[string]*follower{}, retired: map[string]progress{}, foreign: map[string][]foreignOffset{},
	}
	if s.host == "" {
		var err error
		s.host, err = os.Hostname()
		if err != nil || s.host == "" {
			return nil, errors.Join(errors.New("the host has no name: set the property host"), err)
		}
	}
	s.owner = ownerOf(t, s.host)
	s.load(t.Offsets())
	return s, nil
}

func checkSource(_ context.Context, c *sdk.Config) []sdk.Problem {
	name := c.Text("file")
	problem := func(format string, args ...any) []sdk.Problem {
		return []sdk.Problem{{Key: "file", Text: fmt.Sprintf(format, args...)}}
	}
	if c.Text(startKey) != "" && c.Lower("format") != "lines" {
		return []sdk.Problem{{Key: startKey, Text: "lines can be joined only with format=lines"}}
	}
	if _, err := os.Stat(name); err == nil {
		return nil
	}
	if _, err := filepath.Match(name, ""); err != nil {
		return problem("%s is not a valid file pattern: %v", name, err)
	}
	if dir := filepath.Dir(name); !isPattern(dir) {
		// The task waits for a missing directory, as Kafka's connector does.
		if _, err := os.Stat(dir); err != nil && !errors.Is(err, os.ErrNotExist) {
			return problem("the worker cannot access the directory %s", dir)
		}
	}
	return nil
}

func isPattern(name string) bool { return strings.ContainsAny(name, "*?[") }

// openFilesMax is the maximum number of files that stay open between reads.
const openFilesMax = 256

type source struct {
	task    *sdk.Task
	host    string
	owner   string               // the host in offsets
	files   map[string]*follower // keyed by the name in their offsets
	retired map[string]progress  // progress of files that have disappeared
	queue   []*follower          // followers that may have more to read, in round-robin order
	scanned time.Time
	open    int  // number of open files
	busy    bool // the next poll may find more, even if no file changes
	warned  bool // the missing file has been logged

	identified bool // the last poll has returned the first offsets of files

	twins map[string]time.Time // when each file began to wait because it has the first bytes of a log

	foreign   map[string][]foreignOffset // by file name
	inherited bool                       // a scan has considered all foreign offsets
	obsolete  []sdk.Record               // deletions of the foreign offsets that this host has inherited
}

func (s *source) add(name string) *follower {
	f := &follower{source: s}
	f.setName(name)
	return f
}

func (s *source) Poll(ctx context.Context) ([]sdk.Record, error) {
	every := s.task.Config.Millis("poll.interval.ms")
	s.busy, s.identified = true, false
	if obsolete := s.obsolete; obsolete != nil { // only now, because the worker has stored their successors
		s.obsolete, s.identified = nil, true
		return obsolete, nil
	}
	records, err := []sdk.Record(nil), error(nil)
	if s.task.Now().Sub(s.scanned) < every { // scanning a large directory costs more than a batch
		records, err = s.next(ctx)
	}
	if err != nil || len(records) > 0 {
		return records, err
	}
	if records, err = s.scan(); err != nil || len(records) > 0 {
		return records, err
	}
	defer s.reportCompressed()
	waiting := slices.Clone(s.queue)
	if records, err = s.next(ctx); err != nil || len(records) > 0 {
		return records, err
	}
	if slices.ContainsFunc(waiting, func(f *follower) bool { return f.renamed && f.finished() }) {
		return nil, nil // the next scan releases the file, and another file may be waiting for that
	}
	s.busy = slices.ContainsFunc(waiting, func(f *follower) bool { return !f.finished() })
	s.task.Sleep(ctx, every)
	return nil, nil
}

// next returns the records of the first queued file that has any, and moves that file to the back
// of the queue.
func (s *source) next(ctx context.Context) ([]sdk.Record, error) {
	for len(s.queue) > 0 {
		f := s.queue[0]
		records, err := f.read(ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.name, err)
		}
		if s.open > openFilesMax && !f.renamed {
			f.close()
		}
		if s.queue = s.queue[1:]; len(records) > 0 {
			s.queue = append(s.queue, f)
			return records, nil
		}
	}
	return nil, nil
}

// AtEnd reports whether the last poll left nothing to read, not even a pending last line.
func (s *source) AtEnd(context.Context) (bool, error) { return !s.busy, nil }

// CommitDue implements sdk.Acknowledging.
func (s *source) CommitDue() bool { return s.identified }

func (s *source) Commit(context.Context, map[string]map[string]any) error { return nil }

func (s *source) Close() (err error) {
	for _, f := range s.files { //det:ok the entries are independent
		if f.file != nil {
			err = errors.Join(err, f.file.Close())
		}
	}
	return err
}
