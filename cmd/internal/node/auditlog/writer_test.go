package auditlog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/sysclock"
)

// fillingDisk writes only half of the data while it is full.
type fillingDisk struct {
	*os.File
	full bool
}

func (d *fillingDisk) Write(b []byte) (int, error) {
	if !d.full {
		return d.File.Write(b)
	}
	n, err := d.File.Write(b[:len(b)/2])
	return n, errors.Join(errors.New("no space"), err)
}

func openedAudit(t *testing.T) (l *writer, path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "audit.jsonl")
	l, err := openWriter(path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.file.Close() })
	return l, path
}

func verifyAudit(t *testing.T, path string, lines int) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if v, err := audit.Verify(strings.NewReader(string(text)), ""); err != nil || v.Lines != lines {
		t.Errorf("%d lines, want %d, %v:\n%s", v.Lines, lines, err, text)
	}
}

// Lines that a full disk rejected are written when space is available, and no partial line remains.
func TestAuditOnFullDisk(t *testing.T) {
	l, path := openedAudit(t)
	disk := &fillingDisk{File: l.file.(*os.File)}
	l.file = disk
	for i, full := range []bool{false, true, true, false} {
		disk.full = full
		if err := l.write([]audit.Entry{{Principal: fmt.Sprint("User:", i), Count: 1}}); (err != nil) != full {
			t.Fatalf("write %d: %v", i, err)
		}
		if full {
			verifyAudit(t, path, 1)
		}
	}
	verifyAudit(t, path, 4)
}

// After the file is copied and truncated, the chain continues where the copy ends.
func TestAuditIsTruncated(t *testing.T) {
	l, path := openedAudit(t)
	text := ""
	for range 3 {
		if err := l.write([]audit.Entry{{Principal: "User:a", Count: 1}}); err != nil {
			t.Fatal(err)
		}
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		text += string(b)
		if err := os.Truncate(path, 0); err != nil {
			t.Fatal(err)
		}
	}
	if v, err := audit.Verify(strings.NewReader(text), ""); err != nil || v.Lines != 3 {
		t.Errorf("%d lines, %v:\n%s", v.Lines, err, text)
	}
}

// A flood of denials from one caller does not hide the entries of other callers.
func TestDenialFloodHidesNothing(t *testing.T) {
	l, _ := openedAudit(t)
	for i := range 2 * distinctMax {
		l.record(audit.Entry{Principal: "User:dora", Host: "10.0.0.1", Request: "Metadata", Resource: "TOPIC", Name: fmt.Sprint(i)})
	}
	others := []audit.Entry{
		{Principal: "User:carl", Host: "10.0.0.2", Request: "DeleteTopics", Resource: "TOPIC", Name: "payments", Allowed: true},
		{Principal: "User:erin", Host: "10.0.0.2", Request: "Fetch", Resource: "TOPIC", Name: "payments"},
	}
	for range distinctMax {
		others = append(others, audit.Entry{Principal: "User:carl", Host: "10.0.0.2", Request: "DeleteTopics", Resource: "TOPIC", Name: fmt.Sprint(len(others)), Allowed: true})
	}
	for _, e := range others {
		l.record(e)
	}
	logged, denials := map[audit.Entry]bool{}, 0
	now := time.Now()
	for _, e := range l.due(now, false) {
		if e.Principal == "User:dora" {
			denials += e.Count
		}
		e.Time, e.Count = "", 0
		logged[e] = true
	}
	for _, e := range others {
		if !logged[e] {
			t.Fatalf("not recorded: %+v", e)
		}
	}
	if denials != 2*distinctMax || len(logged) > len(others)+perCallerMax+1 {
		t.Errorf("%d denials in %d lines", denials, len(logged)-len(others))
	}
	if l.due(now.Add(2*repeatWindow), false); len(l.seen) > 0 || len(l.denied) > 0 {
		t.Errorf("%d kinds and %d callers are kept", len(l.seen), len(l.denied))
	}
}

// The copy to a topic resumes after the topic's last line, even if the file has been truncated.
func TestCopyResumes(t *testing.T) {
	var c audit.Chain
	var lines []string
	for i := range 4 {
		lines = append(lines, string(c.Append(nil, audit.Entry{Principal: fmt.Sprint("User:", i)})))
	}
	last := audit.HashOf([]byte(lines[1]))
	for what, text := range map[string]string{"whole": strings.Join(lines, ""), "emptied": lines[2] + lines[3], "emptied late": lines[1] + lines[2] + lines[3]} {
		file := strings.NewReader(text)
		if err := seekAfter(file, last); err != nil || file.Len() != len(lines[2]+lines[3]) {
			t.Errorf("%s: %d bytes are left, %v", what, file.Len(), err)
		}
	}
	if err := seekAfter(strings.NewReader(""), last); err != nil {
		t.Errorf("empty: %v", err)
	}
	if seekAfter(strings.NewReader(lines[0]), last) == nil {
		t.Error("a file of another chain is copied")
	}
}

// Creating, deleting and recreating a topic produces three lines in that order, without waiting for
// repeatWindow.
func TestAuditHasEachChange(t *testing.T) {
	l, _ := openedAudit(t)
	var got []string
	for _, requests := range [][]string{{"SaslAuthenticate", "CreateTopics"}, {"SaslAuthenticate", "DeleteTopics", "CreateTopics", "DeleteTopics"}} {
		for _, request := range requests {
			l.record(audit.Entry{Principal: "User:carl", Request: request, Allowed: true})
		}
		for _, e := range l.due(time.Now(), false) {
			if e.Count != 1 {
				t.Errorf("%+v", e)
			}
			got = append(got, e.Request)
		}
	}
	logins := len(got)
	got = slices.DeleteFunc(got, func(request string) bool { return request == "SaslAuthenticate" })
	if logins -= len(got); logins != 1 || strings.Join(got, " ") != "CreateTopics DeleteTopics CreateTopics DeleteTopics" {
		t.Errorf("%d logins, and %v", logins, got)
	}
}

// The line for a repeated entry has the time of the repetition, not the time of the previous line.
func TestAuditTimeOfRepeats(t *testing.T) {
	l, _ := openedAudit(t)
	denied := audit.Entry{Principal: "User:dora", Request: "Fetch"}
	l.record(denied)
	l.due(time.Now().Add(-time.Hour), false)
	begun := time.Now().Add(-time.Minute)
	l.record(denied)
	lines := l.due(time.Now(), true)
	if at, err := time.Parse(time.RFC3339Nano, lines[0].Time); err != nil || at.Before(begun) {
		t.Errorf("%+v, %v", lines, err)
	}
}

// syncedDisk reports the contents of a file at each sync.
type syncedDisk struct {
	*os.File
	synced chan string
}

func (d *syncedDisk) Sync() error {
	b, err := os.ReadFile(d.Name())
	d.synced <- string(b)
	return err
}

// lateClock has timers that do not fire during a test.
type lateClock struct{ clock.Clock }

func (c lateClock) NewTimer(time.Duration) clock.Timer { return c.Clock.NewTimer(time.Hour) }

func (c lateClock) Sleep(_ time.Duration, stop <-chan struct{}) bool {
	return c.Clock.Sleep(time.Hour, stop)
}

// A change is synced to the disk without waiting for a timer.
func TestChangesAreSyncedImmediately(t *testing.T) {
	l, _ := openedAudit(t)
	disk := &syncedDisk{l.file.(*os.File), make(chan string, 1)}
	l.file = disk
	var writing sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	defer writing.Wait()
	defer cancel()
	writing.Go(func() { l.run(ctx, lateClock{sysclock.New()}) })
	l.record(audit.Entry{Principal: "User:carl", Request: "DeleteTopics", Allowed: true})
	select {
	case text := <-disk.synced:
		if !strings.Contains(text, "DeleteTopics") {
			t.Errorf("the disk has %q", text)
		}
	case <-time.After(time.Minute):
		t.Error("the change does not reach the disk")
	}
}
