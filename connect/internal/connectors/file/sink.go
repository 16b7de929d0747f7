package file

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"github.com/moldau/moldau/connect/sdk"
)

// Sink returns the connector that appends values to a file, one per line.
func Sink() *sdk.Connector {
	return &sdk.Connector{
		Name: "file-sink", Classes: []string{"org.apache.kafka.connect.file.FileStreamSinkConnector"}, Kind: sdk.Sink,
		About: "writes values to a file, one per line",
		Config: []sdk.Key{
			{Name: "file", Need: true, Path: true,
				Doc: "The file to append to. ${topic} in the name is replaced with the record's topic."},
		},
		Check: func(_ context.Context, c *sdk.Config) []sdk.Problem {
			dir := filepath.Dir(c.Text("file"))
			if info, err := os.Stat(dir); err != nil || !info.IsDir() {
				return []sdk.Problem{{Key: "file", Text: fmt.Sprintf("the worker cannot access the directory %s", dir)}}
			}
			return nil
		},
		OpenSink: func(_ context.Context, t *sdk.Task) (sdk.SinkTask, error) {
			return &sink{task: t, files: map[string]*target{}, last: map[sdk.TopicPartition]string{}}, nil
		},
	}
}

// filesOpenMax is the maximum number of files that a sink keeps open.
const filesOpenMax = 500

type sink struct {
	task  *sdk.Task
	files map[string]*target
	last  map[sdk.TopicPartition]string // the file of each partition's last record
	err   error                         // the first failed sync or close; the records since the last Flush may be lost
}

// target is an open file.
type target struct {
	*bufio.Writer
	file *os.File
	info os.FileInfo
}

// nameOf returns the name of the file for a topic. A transform can derive the topic from the
// record's data, so the topic must not select another directory.
func (s *sink) nameOf(topic string) (name string, err error) {
	name = os.Expand(s.task.Config.Text("file"), func(v string) string {
		if v != "topic" {
			return "$" + v
		}
		if topic == "." || topic == ".." || strings.ContainsAny(topic, "/\\\x00") {
			err = fmt.Errorf("the topic %q cannot be part of a file name", topic)
		}
		return topic
	})
	return name, err
}

// open returns the open file with the given name. It creates the file if necessary.
func (s *sink) open(name string) (*target, error) {
	if t := s.files[name]; t != nil {
		return t, nil
	}
	if len(s.files) >= filesOpenMax {
		if err := s.release(sdk.SortedKeys(s.files)[0]); err != nil {
			return nil, err
		}
	}
	file, err := s.task.Config.Host.Files.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	t := &target{bufio.NewWriterSize(file, 1<<16), file, info}
	s.files[name] = t
	if info.Mode().IsRegular() && info.Size() == 0 {
		s.err = cmp.Or(s.err, syncDir(filepath.Dir(name)))
	}
	if s.endsInLine(name) { // a crash truncated the last line; do not join the next record to it
		err = t.WriteByte('\n')
	}
	return t, cmp.Or(s.err, err)
}

// syncDir makes the name of a new file durable.
func syncDir(name string) error {
	dir, err := os.Open(name)
	if err != nil { // the worker may have write permission only
		return nil
	}
	defer dir.Close()
	if err := dir.Sync(); !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, syscall.EINVAL) && runtime.GOOS != "windows" {
		return err
	}
	return nil // some file systems cannot sync a directory
}

// writeLine buffers a line. It never divides a line between two writes, because other tasks append to
// the same file.
func (t *target) writeLine(line []byte) error {
	if len(line) > t.Available() {
		if err := t.Flush(); err != nil {
			return err
		}
	}
	_, err := t.Write(line)
	return err
}

// sync makes the written records durable. Pipes and devices, such as /dev/stdout, cannot be synced.
func (t *target) sync() error {
	if !t.info.Mode().IsRegular() {
		return nil
	}
	return t.file.Sync()
}

// release syncs and closes a file.
func (s *sink) release(name string) error {
	t := s.files[name]
	delete(s.files, name)
	s.err = cmp.Or(s.err, errors.Join(t.Flush(), t.sync(), t.file.Close()))
	return s.err
}

// releaseMoved closes the files that were renamed or deleted, for example by logrotate. Later
// records would otherwise go to a file that no longer exists.
func (s *sink) releaseMoved() error {
	for name, t := range s.files { //det:ok the entries are independent
		if info, err := os.Stat(name); err != nil || !os.SameFile(info, t.info) {
			if err := s.release(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// endsInLine reports whether a file's last line has no line break.
func (s *sink) endsInLine(name string) bool {
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return false
	}
	file, err := s.task.Config.Host.Files.Open(name)
	if err != nil { // the worker may have write permission only
		return false
	}
	defer file.Close()
	var last [1]byte
	_, err = file.ReadAt(last[:], info.Size()-1)
	return err == nil && last[0] != '\n'
}

func (s *sink) Put(ctx context.Context, records []sdk.Record) error {
	if err := s.releaseMoved(); err != nil {
		return err
	}
	var line []byte
	var name string
	var nameErr error
	var t *target // nil until a record of the run is written
	for i := range records {
		r := &records[i]
		if i == 0 || r.Topic != records[i-1].Topic || r.From != records[i-1].From { // a run of records starts
			name, nameErr = s.nameOf(r.Topic)
			t = nil
		}
		err := nameErr
		if err == nil {
			line, err = appendLine(line[:0], r.Value)
		}
		if err != nil {
			if err := s.task.Reject(ctx, *r, err); err != nil {
				return cmp.Or(s.flushBuffers(), sdk.Partly(i, err))
			}
			continue
		}
		if t == nil {
			t, err = s.open(name)
			if err != nil {
				return cmp.Or(s.flushBuffers(), sdk.Partly(i, err))
			}
			s.last[r.From] = name
		}
		if err := t.writeLine(line); err != nil {
			return err
		}
	}
	return s.flushBuffers()
}

// PrintsJSON implements sdk.JSONPrinter.
func (*sink) PrintsJSON() {}

// appendLine appends a value and a line break. Strings and bytes are written unchanged.
func appendLine(to []byte, d sdk.Data) (line []byte, err error) {
	switch v := d.Value.(type) {
	case string:
		line = append(to, v...)
	case []byte:
		line = append(to, v...)
	default:
		line, err = sdk.JSON{TimesAsText: true}.Append(to, d)
	}
	return append(line, '\n'), err
}

// flushBuffers writes buffered data to the operating system, so that readers of the files see it.
func (s *sink) flushBuffers() error {
	for _, t := range s.files { //det:ok the entries are independent
		if err := t.Writer.Flush(); err != nil {
			return err
		}
	}
	return nil
}

// Flush syncs all files. When it returns, the records are durable.
func (s *sink) Flush(context.Context) (map[sdk.TopicPartition]int64, error) {
	for _, t := range s.files { //det:ok the entries are independent
		s.err = cmp.Or(s.err, t.sync())
	}
	return nil, s.err
}

func (s *sink) Close() (err error) {
	for _, t := range s.files { //det:ok the entries are independent
		err = errors.Join(err, t.file.Close())
	}
	return err
}
