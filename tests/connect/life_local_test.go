package connect

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/moldau/moldau/connect/sdk/sdktest/roundtrip"
	"github.com/moldau/moldau/internal/testkit/fakes"
)

// readLines returns the complete lines of the files that match a pattern.
func (s *system) readLines(pattern string) (lines string) {
	names, err := filepath.Glob(pattern)
	s.check(err)
	for _, name := range names {
		text, err := os.ReadFile(name)
		s.check(err)
		lines += string(text[:bytes.LastIndexByte(text, '\n')+1])
	}
	return lines
}

func (s *system) appendFile(name, text string) {
	file, err := os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	s.check(err)
	_, err = file.WriteString(text)
	s.check(errors.Join(err, file.Close()))
}

// volume returns a directory, and the path at which the worker sees it until Revoke unmounts it. The
// event "rotate" renames the file a.log.
func (s *system) volume() (dir, mount string) {
	dir, mount = s.t.TempDir(), filepath.Join(s.t.TempDir(), "mount")
	s.check(os.Symlink(dir, mount))
	s.outage(roundtrip.Revoke, func(unmounted bool) {
		if unmounted {
			s.check(os.Remove(mount))
		} else {
			s.check(os.Symlink(dir, mount))
		}
	}, "no such file")
	s.on("rotate", func() {
		s.check(os.Rename(dir+"/a.log", fmt.Sprint(dir, "/a.log.", s.serial)))
		s.appendFile(dir+"/a.log", "")
	})
	return dir, mount
}

// backupFile returns a function that overwrites a file with its present content.
func (s *system) backupFile(name string) (restore func()) {
	text := s.readLines(name)
	return func() { s.check(os.WriteFile(name, []byte(text), 0o600)) }
}

func fileSource(s *system) {
	dir, mount := s.volume()
	names := []string{"/a.log"}
	s.set("file=%s/a.log topic=%s format=json poll.interval.ms=200", mount, s.trip.Name)
	s.source(func(rows []fakes.Row) { s.appendFile(dir+s.pick(names...), s.lines(rows)) })
	s.Events[roundtrip.Refilter] = func(ctx context.Context) error {
		names = append(names, fmt.Sprint("/b", s.serial, ".log"))
		return errors.Join(s.trip.Write(ctx), s.trip.Configure(ctx, role, map[string]string{"file": mount + "/*.log"}))
	}
	s.Events[roundtrip.Restore] = func(ctx context.Context) error {
		restore := s.backupFile(dir + "/a.log")
		defer restore()
		return errors.Join(s.trip.Write(ctx), s.trip.Settle(ctx))
	}
}

func fileSink(s *system) {
	dir, mount := s.volume()
	s.set("file=%s/a.log", mount)
	s.sink(atLeastOnce, func(string) []fakes.Row { return s.decode(s.readLines(dir + "/*")) })
	s.reloads(func() func() { return s.backupFile(dir + "/a.log") })
}

// itemAPI is an HTTP service that stores JSON values, and lists them in pages.
type itemAPI struct {
	mu    sync.Mutex
	items []string
}

// add appends items, and returns all items.
func (a *itemAPI) add(items ...string) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.items = append(a.items, items...)
	return slices.Clone(a.items)
}

func (a *itemAPI) backup() (restore func()) {
	items := a.add()
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.items = items
	}
}

func (a *itemAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPost {
		if body, err := io.ReadAll(r.Body); err == nil { // otherwise the client has disconnected
			a.add(string(body))
		}
		return
	}
	const pageItems = 20
	after, _ := strconv.Atoi(r.FormValue("after")) // the first request has no cursor
	items, page := a.add(), []fakes.Object{}
	for i := after; i < min(after+pageItems, len(items)); i++ {
		page = append(page, fakes.Object{"n": i + 1, "row": json.RawMessage(items[i])})
	}
	if after+pageItems < len(items) {
		w.Header().Set("Link", fmt.Sprintf(`</?after=%d>; rel="next"`, after+pageItems))
	}
	fakes.Respond(w, http.StatusOK, page)
}

func httpSource(s *system) {
	api := &itemAPI{}
	s.set("http.request.url=%s kafka.topic=%s http.timeout=3 http.timer.interval.millis=200 http.response.record.pointer=/row", s.serve(api), s.trip.Name)
	s.set("%s", s.pick("http.response.next.pointer=Link", "http.response.record.offset.pointer=n=/n http.request.params=after=${offset.n} http.offset.initial=n=0"))
	s.source(func(rows []fakes.Row) { api.add(strings.Fields(s.lines(rows))...) }).restores(api.backup, nil)
}

func httpSink(s *system) {
	api := &itemAPI{}
	s.set("http.api.url=%s http.timeout=3 max.retries=1 retry.backoff.ms=100", s.serve(api))
	s.sink(atLeastOnce, func(string) []fakes.Row { return s.decode(strings.Join(api.add(), "\n")) })
}
