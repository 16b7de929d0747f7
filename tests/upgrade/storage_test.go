package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// secretWord occurs only in encrypted records.
const secretWord = "classified"

// storage returns the properties for the master key and the object store in dir. No restore point expires.
func storage(dir string) []string {
	return []string{
		"moldau.encryption.key=file://" + filepath.Join(dir, "master.key"),
		"moldau.store.url=file://" + filepath.Join(dir, "store"),
		"moldau.backup.enable=true", "moldau.backup.interval.ms=3600000", "moldau.backup.retention.ms=3000000000000",
		"log.retention.check.interval.ms=100",
	}
}

func writeMasterKey(t *testing.T, dir string) {
	must(t, os.WriteFile(filepath.Join(dir, "master.key"), []byte(strings.Repeat("5a", 32)), 0o600))
}

// writeStorage stores a log with two keys, an encrypted tiered log, and a tiered log with transactions.
func (s *system) writeStorage() {
	s.run("", "topic create secrets archive")
	s.run(secretWord+"-old-key\n", "produce secrets")
	s.run("", "keys rotate --topic secrets")
	s.advanceStorage(0)
	s.tier("payments", 6)
}

func (s *system) advanceStorage(round int) {
	var values []string
	for i := range round + 1 {
		values = append(values, fmt.Sprint(secretWord, "-", i))
	}
	s.run(values[round]+"\n", "produce secrets")
	s.run(values[round]+"\n", "produce archive")
	s.tier("archive", int64(len(values)))
	s.expectExactly("consume secrets -e", secretWord+"-old-key "+strings.Join(values, " "))
	s.expectExactly("consume archive -e", strings.Join(values, " "))
}

func (s *system) writeBackup() { s.expect("backup now", "stored a whole backup") }

func (s *system) advanceBackup(int) {
	s.expect("backup verify", "intact")
	s.writeBackup()
}

// restore starts a new cluster from the newest backup of a sample.
func restore(t *testing.T, binary, sample string, flags ...string) *system {
	dir := t.TempDir()
	writeMasterKey(t, dir)
	flags = append(flags, "--restore", "file://"+filepath.Join(sample, "store"))
	return startNode(t, binary, dir, flags, storage(dir)...)
}

// TestReleasedBackupIsRestored also checks that the new cluster is not finalized.
func TestReleasedBackupIsRestored(t *testing.T) {
	for _, r := range []release{v03, v04, v05} {
		t.Run(r.commit, func(t *testing.T) {
			if r != latest {
				skipShort(t)
			}
			s := restore(t, currentBinary(t), unpack(t, r))
			if r.level >= v04.level {
				s.expectSettings()
			}
			s.expect("consume secrets -e", "classified-old-key classified-0")
			s.expect("consume archive -e", "classified-0")
			s.expect("consume payments -e --read-committed", "first second")
			s.expect("group describe billing", "prices 0 2 3 1")
			s.expect("acl list", "User:alice")
			s.expect("cluster status", pendingStatus)
			s.expect("cluster finalize", finalized)
		})
	}
}

// TestTopicsOfReleasedBackupAreRestored reads only restore points that the release has written, in a
// cluster that is not finalized.
func TestTopicsOfReleasedBackupAreRestored(t *testing.T) {
	skipShort(t)
	dir := unpack(t, v03)
	s := startNode(t, currentBinary(t), dir, nil, storage(dir)...)
	const at = " --at 1798532972583"
	s.run("", "topic delete secrets archive payments prices")
	for _, topic := range []string{"secrets", "archive", "payments", "prices --groups"} {
		s.expect("backup restore --topic "+topic+at, "restored topic")
	}
	s.expect("consume secrets -e", "classified-old-key classified-0")
	s.expect("consume archive -e", "classified-0")
	s.expectExactly("consume payments -e --read-committed", "first second")
	s.expect("group describe billing", "prices 0 2 ")
	s.expect("cluster status", pendingStatus)
}
