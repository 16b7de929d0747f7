package node

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/cmd/internal/node/buildinfo"
)

// versionFile is the file in the metadata directory that names the version that last started the
// node. A node can fail on a newer file format before it reads the cluster level, and the format
// alone does not identify a version. Older binaries read this file, so its format must not change.
const versionFile = "moldau.version"

// recordVersion writes versionFile. The file only improves an error message, so it is not synced,
// and a node on a full disk starts without it.
func recordVersion(dir string, logger *slog.Logger) {
	version := buildinfo.Read().Build()
	if lastVersion(dir) == version {
		return
	}
	err := os.WriteFile(filepath.Join(dir, versionFile), []byte(version+"\n"), 0o644)
	if err != nil {
		logger.Warn("cannot record the version in the metadata directory", "error", err)
	}
}

// lastVersion returns the version in versionFile, or "" if the file is missing or corrupt.
func lastVersion(dir string) string {
	text, err := os.ReadFile(filepath.Join(dir, versionFile))
	if err != nil || !regexp.MustCompile(`^v\d[\w.+-]{0,100}\n$`).Match(text) {
		return ""
	}
	return strings.TrimSpace(string(text))
}

// versionHint returns a suffix for an error about a newer format, which names the version that can
// open the data. For other errors, it returns "".
func versionHint(err error, dir string) string {
	newer := []error{metarecord.ErrTooNew, raftmeta.ErrNewerFormat, journal.ErrVersion, journal.ErrMarksVersion}
	if !slices.ContainsFunc(newer, func(target error) bool { return errors.Is(err, target) }) {
		return ""
	}
	last := lastVersion(dir)
	own := buildinfo.Read().Build()
	if last == "" || last == own { // the newer data came from another node
		return ""
	}
	return fmt.Sprintf("; this is moldau %s, and the node's data was last opened by moldau %s", own, last)
}
