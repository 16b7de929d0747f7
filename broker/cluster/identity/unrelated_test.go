package identity

import (
	"errors"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/memfs"
)

// A directory that is used for something else is rejected before anything is written, if a node
// would mistake some of its files for its own. Other unrelated files in a node's directory are
// ignored.
func TestUnrelatedDirectory(t *testing.T) {
	for name, c := range map[string]struct {
		files []string
		want  string
	}{
		"tables":                   {[]string{"sales.csv", "lost+found/x"}, ""},
		"tables in directories":    {[]string{"sales.csv", "2024-01/sales.csv"}, dirA + " contains files that do not belong to a node, such as 2024-01: use --data (log.dirs) to give the node its own directory"},
		"a user's draft":           {[]string{"draft.tmp"}, dirA + " contains files that do not belong to a node, such as draft.tmp"},
		"a partition, named so":    {[]string{"t-0/partition.metadata"}, "partition directory t-0 exists: restore the file from a backup"},
		"a partition by its log":   {[]string{"t-0/00000000000000000000.log"}, "partition directory t-0 exists: restore the file from a backup"},
		"a start that was killed":  {[]string{"moldau.lock", "meta.properties.tmp"}, ""},
		"one killed before that":   {[]string{"moldau.lock", "moldau.directory.tmp"}, ""},
		"a log of the start":       {[]string{"moldau.log"}, ""},
		"a draft and such a log":   {[]string{"moldau.log", "draft.tmp"}, "such as draft.tmp: use --data (log.dirs) to give the node its own directory"},
		"a directory to delete":    {[]string{"moldau.txt", "to-delete/thesis.txt"}, "such as to-delete: use --data (log.dirs) to give the node its own directory"},
		"a diary":                  {[]string{"moldau.journal-may"}, "such as moldau.journal-may: use --data"},
		"a node's, without its id": {[]string{"moldau.marks", "moldau.journal-0001", "replication-offset-checkpoint.tmp"}, ""},
		"the same, and work":       {[]string{"moldau.marks", "draft.tmp"}, "if a node has used this directory, restore its meta.properties from a backup"},
	} {
		fsys := memfs.New()
		for _, file := range c.files {
			path := dirA + "/" + file
			if err := fsys.MkdirAll(path[:strings.LastIndexByte(path, '/')]); err != nil {
				t.Fatal(err)
			}
			write(t, fsys, path, "x")
		}
		_, err := Open(config(fsys, 1), bootstrap(fsys))
		if c.want == "" && err != nil || c.want != "" && (!errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
		if _, err := fsys.Stat(dirA + "/" + PropertiesName); err == nil == (c.want != "") {
			t.Errorf("%s: %s is there: %v", name, PropertiesName, err == nil)
		}
	}
}

// An existing node also deletes no unrelated files from a directory that is added to it.
func TestAddedUnrelatedDirectory(t *testing.T) {
	for _, file := range []string{"foo-delete/thesis.txt", "doc.tmp", "trip-2023/f.tmp"} {
		fsys, _ := started(t)
		path := "/data/u/" + file
		if err := fsys.MkdirAll(path[:strings.LastIndexByte(path, '/')]); err != nil {
			t.Fatal(err)
		}
		write(t, fsys, path, "x")
		write(t, fsys, "/data/u/moldau.log", "x")
		cfg := config(fsys, 2)
		cfg.LogDirs = append(cfg.LogDirs, "/data/u")
		want, _, _ := strings.Cut(file, "/")
		for _, err := range []error{Check(cfg), second(Open(cfg, noBootstrap))} {
			if !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "/data/u contains files that do not belong to a node, such as "+want) {
				t.Errorf("%s: got %v", file, err)
			}
		}
	}
}

// isNodeFile recognizes the names that are written to log directories.
func TestNodeFiles(t *testing.T) {
	for _, name := range []string{journal.MarksFile, journal.FilePrefix + "0001", durable.ReserveFile} {
		if !isNodeFile(name) {
			t.Errorf("%s is not recognized as a node's file", name)
		}
	}
}
