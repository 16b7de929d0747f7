package raftmeta

import (
	"errors"
	"fmt"
	"strings"

	"github.com/moldau/moldau/disk/vfs"
)

// Erase removes all Raft files from the Folder of logDir. The store must not be open. Erase is
// meant for an interrupted first start, which has acknowledged nothing. It can be repeated after a
// crash because of its order. It clears the term first, because the log may be missing only if
// there is no term. It removes the term's file last, because that file may be missing only if there
// is no log.
func Erase(fsys vfs.FS, logDir string) error {
	dir := logDir + "/" + Folder
	infos, err := fsys.List(dir)
	if err != nil {
		return fmt.Errorf("list metadata log directory: %w", err)
	}
	if err := forgetTerm(fsys, dir); err != nil {
		return fmt.Errorf("erase unfinished metadata log: %w", err)
	}
	for _, info := range infos {
		if _, meta := parseMetaName(info.Name); !meta && !strings.HasPrefix(info.Name, segmentPrefix) {
			continue
		}
		if err := fsys.Remove(dir + "/" + info.Name); err != nil {
			return fmt.Errorf("erase unfinished metadata log: %w", err)
		}
	}
	// Guarantee: no crash leaves entries without the term and vote file.
	if err := fsys.SyncDir(dir); err != nil {
		return fmt.Errorf("sync metadata log directory: %w", err)
	}
	if err := fsys.Remove(dir + "/" + stableName); err != nil {
		return fmt.Errorf("erase unfinished metadata log: %w", err)
	}
	return nil
}

// forgetTerm resets the term and vote to their initial state.
func forgetTerm(fsys vfs.FS, dir string) error {
	s, err := openStable(fsys, dir, nil, true)
	if err != nil {
		return err
	}
	clear(s.values)
	return errors.Join(s.persist(), s.file.Close())
}
