package file

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

const (
	filesMax = 100_000
	// renamedIdleTimeout is how long a renamed or deleted file stays open without a change, if no
	// other file has taken its name. The disk space of a deleted file is not reclaimed until then.
	renamedIdleTimeout = time.Minute
)

// scan is one listing of the file names. It determines which file each name refers to.
type scan struct {
	*source
	names         []string // the names to read, in order
	listed        map[string]os.FileInfo
	others        map[string][]string // the names not to read, by directory; filled on demand
	taken         []string            // names whose files are still being read under their old names
	offsetRecords []sdk.Record        // offsets that have changed

	identities map[int64][]identity // of the files in the listed directories, by inode; filled on demand
	// byHead holds the names of the followers by the size and the checksum of their heads. It is filled on demand.
	byHead map[int64]map[uint32][]string
	// twinsBefore holds the twins of the previous scan.
	twinsBefore map[string]time.Time
}

// scan assigns a follower to each file and fills the queue. It returns records that only store
// offsets.
func (s *source) scan() ([]sdk.Record, error) {
	c := &scan{source: s, listed: map[string]os.FileInfo{}, others: map[string][]string{}}
	s.scanned = s.task.Now()
	c.twinsBefore, s.twins = s.twins, map[string]time.Time{}
	if err := c.list(); err != nil {
		return nil, err
	}
	c.inherit()
	if err := c.find(); err != nil {
		return nil, err
	}
	if err := c.rename(); err != nil {
		return nil, err
	}
	for _, name := range c.names {
		if c.wasEmpty(name) && c.awaitsLog(name) {
			s.files[name].close()
			delete(s.files, name)
			continue
		}
		if s.files[name] == nil && !slices.Contains(c.taken, name) && !c.awaitsLog(name) {
			s.add(name).restart(name, c.listed[name])
		}
		if c.wasEmpty(name) {
			c.identify(s.files[name])
		}
	}
	c.enqueue()
	c.reportUnfinished()
	return c.offsetRecords, nil
}

// wasEmpty reports whether a followed file has bytes, of which its follower knows none.
func (c *scan) wasEmpty(name string) bool {
	f := c.files[name]
	return c.followedAs(name) && f.position+f.headSize == 0 && c.listed[name].Size() > 0
}

// identify stores the checksum of a new file's start before the file is read. Without an offset, a
// task that restarts after a crash would not look for the file among the rotated files.
func (c *scan) identify(f *follower) {
	file, err := c.task.Config.Host.Files.Open(f.path)
	if err != nil { // reading the file reports the error
		return
	}
	defer file.Close()
	size := min(c.listed[f.name].Size(), headBytes)
	if head, whole, _ := sumOf(file, 0, size); whole { // likewise
		f.head, f.headSize = head, size
		c.offsetRecords = append(c.offsetRecords, f.offsetRecord())
		c.identified = true
	}
}

// list finds the files to read.
func (c *scan) list() error {
	given := c.task.Config.Text("file")
	names := []string{given}
	info, err := os.Stat(given)
	switch {
	case err == nil && info.IsDir():
		if names, err = namesIn(given); err != nil {
			return err
		}
		names = slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(filepath.Base(name), ".") })
	case err != nil && isPattern(given):
		if names, err = glob(given); err != nil {
			return err
		}
	}
	if len(names) > filesMax {
		return fmt.Errorf("%s matches more than %d files", given, filesMax)
	}
	for _, name := range names {
		info, err := os.Stat(name)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		if err == nil && info.Mode().IsRegular() && (name == given || !isHelper(name)) {
			c.names, c.listed[name] = append(c.names, name), info
		}
	}
	if len(c.names) == 0 && len(c.files)+len(c.retired) == 0 && !c.warned {
		c.warned = true
		c.task.Logger.Warn("the file does not exist yet", "file", given)
	}
	c.reportDirectory(given)
	return nil
}

// reportDirectory reports in the status that the directory of the files has disappeared or cannot be
// listed. A pattern then matches nothing, without an error.
func (c *scan) reportDirectory(given string) {
	const problem = "directory"
	var err error
	if len(c.names) == 0 {
		err = c.checkDirectory(given)
	}
	if err != nil {
		c.task.ReportProblem(problem, fmt.Sprintf("The task cannot look for %s: %v", given, err))
	} else {
		c.task.ClearProblem(problem)
	}
}

func (c *scan) checkDirectory(given string) error {
	dir := given
	if _, retired := c.retired[given]; retired || c.files[given] != nil {
		_, err := os.Stat(filepath.Dir(given))
		return err
	}
	for isPattern(dir) {
		dir = filepath.Dir(dir)
	}
	file, err := os.Open(dir + string(filepath.Separator)) // the separator keeps a named pipe from blocking
	if err == nil {
		return file.Close()
	}
	if errors.Is(err, os.ErrNotExist) && len(c.files)+len(c.retired) == 0 { // it may be created later
		return nil
	}
	return err
}

// isHelper reports whether name is an auxiliary file that Excel, LibreOffice or macOS creates next
// to a user's file.
func isHelper(name string) bool {
	base := filepath.Base(name)
	return strings.HasPrefix(base, "~$") || strings.HasPrefix(base, ".~lock.") || strings.HasPrefix(base, "._")
}

func namesIn(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		names = append(names, filepath.Join(dir, e.Name()))
	}
	return names, err
}

// siblings returns the files in the same directory that are not read and whose names have the same
// stem, such as app.log.1 for app.log.
func (c *scan) siblings(name string) []string {
	dir := filepath.Dir(name)
	if _, known := c.others[dir]; !known {
		all, _ := namesIn(dir) // a directory that cannot be listed yields no rotated files
		c.others[dir] = slices.DeleteFunc(all, func(n string) bool { return c.listed[n] != nil })
	}
	name = filepath.Clean(name)
	stem := strings.TrimSuffix(name, filepath.Ext(name))
	return slices.DeleteFunc(slices.Clone(c.others[dir]), func(n string) bool { return n == name || !strings.HasPrefix(n, stem) })
}

// followedAs reports whether the file that currently has this name is being read under this name.
func (c *scan) followedAs(name string) bool {
	f := c.files[name]
	return f != nil && f.info != nil && c.listed[name] != nil && os.SameFile(f.info, c.listed[name])
}

// find locates the files of followers that have none. It tries every follower's own name first, and
// then other names.
func (c *scan) find() error {
	for _, name := range c.names {
		if p, ok := c.retired[name]; ok {
			c.add(name).progress = p
		}
	}
	var lost []*follower
	for _, name := range sdk.SortedKeys(c.files) {
		f := c.files[name]
		if f.info != nil && f.file == nil && !c.followedAs(name) { // only an open file can be followed to another name
			f.forget()
		}
		if f.info != nil {
			continue
		}
		if f.position == 0 && (f.headSize == 0 || c.listed[name] == nil) { // any file would match, even one that another follower has read
			delete(c.files, name)
			continue
		}
		if c.listed[name] != nil {
			if found, err := c.try(f, name); err != nil {
				return err
			} else if found && f.position == 0 { // another follower may have read a file with the same start
				f.close()
				delete(c.files, name)
				continue
			} else if found {
				continue
			}
		}
		lost = append(lost, f)
	}
	for _, f := range lost {
		if err := c.findRenamed(f); err != nil {
			return err
		}
	}
	return nil
}

func (c *scan) findRenamed(f *follower) error {
	own := c.listed[f.name]
	for _, path := range c.candidates(f) {
		if found, err := c.try(f, path); err != nil && c.listed[path] != nil { // unlisted files may be unreadable
			return err
		} else if found {
			c.task.Logger.Info("the file was renamed while it was not being read", "file", f.name, "now", path)
			return nil
		}
	}
	for _, path := range slices.DeleteFunc(c.candidates(f), func(path string) bool { return !isArchive(path) }) {
		found, err := c.tryArchive(f, path)
		if found {
			return err
		}
	}
	if own == nil {
		c.retire(f)
		return nil
	}
	if err := c.checkFinished(f); err != nil {
		return err
	}
	c.task.Logger.Warn("the file was truncated, replaced or deleted; reading this name from the start", "file", f.name)
	delete(c.files, f.name)
	return nil
}

// retire closes a file that has disappeared. It retains the progress in case the file reappears
// under its name.
func (c *scan) retire(f *follower) {
	f.close()
	f.gone = true
	c.retired[f.name] = f.progress
	delete(c.files, f.name)
	c.offsetRecords = append(c.offsetRecords, f.offsetRecord())
}

// candidates returns the paths to which a follower's file may have been renamed.
func (c *scan) candidates(f *follower) (paths []string) {
	own := c.listed[f.name]
	if f.headSize == 0 || !f.summed && own == nil && f.position > f.headSize { // too little is known to identify the file
		return nil
	}
	for _, name := range c.names {
		if f.gone || f.position == 0 || name == f.name || c.followedAs(name) {
			continue
		}
		// A rename preserves the modification time. A different time means a new file with the same
		// content.
		if v := versionOf(c.listed[name]); own != nil || !f.summed || v.size > f.position || v == f.version {
			paths = append(paths, name)
		}
	}
	if own != nil {
		paths = append(paths, c.siblings(f.name)...)
	}
	return paths
}

// try assigns the file at path to a follower if the file matches its progress and no other follower
// has the file.
func (c *scan) try(f *follower, path string) (bool, error) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() < f.position || path != f.name && c.isFollowed(info) {
		return false, nil // deleted since the listing, or a different file
	}
	file, err := c.task.Config.Host.Files.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	found, err := f.fits(file, info)
	if !found {
		return false, errors.Join(err, file.Close())
	}
	f.info, f.path, f.file, f.seen, f.since = info, path, file, versionOf(info), c.task.Now()
	if c.open++; c.open > openFilesMax && path == f.name {
		f.close()
	}
	if id := identityOf(path); f.gone || id != f.identity {
		f.gone, f.identity = false, id
		c.offsetRecords = append(c.offsetRecords, f.offsetRecord())
	}
	return true, nil
}

func (c *scan) isFollowed(info os.FileInfo) bool {
	for _, f := range c.files { //det:ok any match will do
		if f.info != nil && os.SameFile(f.info, info) {
			return true
		}
	}
	return false
}

// rename handles files that no longer have their names. Each file is first read to the end under
// its old name. If its new name is also configured, reading continues under that name. Otherwise
// the file is released so that the next file can take the old name.
func (c *scan) rename() error {
	to := map[*follower]string{}
	var moving []*follower
	for _, name := range sdk.SortedKeys(c.files) {
		f := c.files[name]
		if f.info == nil {
			continue
		}
		was := f.renamed
		if f.renamed = !c.followedAs(name); !f.renamed {
			f.path, f.last = name, false
			continue
		}
		f.drained = f.drained && was // the file may have grown before it was renamed
		at := slices.IndexFunc(c.names, func(n string) bool { return os.SameFile(c.listed[n], f.info) && !c.followedAs(n) })
		if at < 0 {
			if err := c.leave(f); err != nil {
				return err
			}
		} else if c.taken = append(c.taken, c.names[at]); f.drained {
			to[f], moving = c.names[at], append(moving, f)
		}
	}
	c.move(moving, to)
	return nil
}

// move assigns the followers their new names simultaneously, because app.log may become app-1.log
// while app-1.log becomes app-2.log.
func (c *scan) move(moving []*follower, to map[*follower]string) {
	for n := -1; n != len(moving); { // a follower that must wait retains its name, which blocks others
		n = len(moving)
		staying := slices.Clone(moving)
		moving = slices.DeleteFunc(moving, func(f *follower) bool {
			other := c.files[to[f]]
			return other != nil && other.info != nil && !slices.Contains(staying, other)
		})
	}
	var freed []string
	for _, f := range moving {
		freed = append(freed, f.name)
		delete(c.files, f.name)
	}
	for _, f := range moving {
		c.task.Logger.Info("the file was renamed", "file", f.name, "now", to[f])
		f.setName(to[f])
		f.path, f.renamed = f.name, false
		c.offsetRecords = append(c.offsetRecords, f.offsetRecord())
	}
	for _, name := range freed {
		if c.files[name] == nil { // delete the offset
			c.offsetRecords = append(c.offsetRecords, sdk.Record{SourcePartition: partitionOf(c.owner, name)})
		}
	}
}

// leave releases a file that no longer has any of the configured names.
func (c *scan) leave(f *follower) error {
	next := c.listed[f.name]
	if next != nil && next.Size() == 0 { // created by logrotate; the writer uses the old file until it is signaled
		return nil
	}
	if !f.last && (next != nil || f.drained && c.task.Now().Sub(f.since) > renamedIdleTimeout) {
		f.last, f.drained = true, false
	}
	if !f.last || !f.drained || f.changed() {
		return nil
	}
	if next == nil {
		c.retire(f)
	} else if path, info := c.rotatedAfter(f); info != nil {
		c.task.Logger.Info("reading a file that was rotated before it could be read", "file", f.name, "now", path)
		f.restart(path, info)
		f.renamed, f.last = true, true
		if isArchive(path) {
			return f.extract(path, info)
		}
		_, err := f.current() // only an open file can be followed under another name
		return err
	} else {
		f.close()
		delete(c.files, f.name)
	}
	return nil
}

// changed reports whether a follower's open file has been written since the last read.
func (f *follower) changed() bool {
	if f.file == nil {
		return false
	}
	info, err := f.file.Stat()
	return err == nil && versionOf(info) != f.seen
}

var digits = regexp.MustCompile(`[0-9]+`)

// rotatedAfter returns the file that was rotated next after the follower's file and is not
// otherwise read. For example, it returns app.log.1 if the follower's file has become app.log.2.
func (c *scan) rotatedAfter(f *follower) (path string, next os.FileInfo) {
	infos, shape := map[string]os.FileInfo{}, ""
	own, ownVersion := f.onDisk()
	shapeOf := func(name string) string { return digits.ReplaceAllString(plainName(name), "0") }
	names := c.siblings(f.name)
	if f.archive != nil && !c.isOlderPart(f.name) { // the follower of a rotated name would repeat the live log
		names = append(names, c.listedArchives(f.name)...)
	}
	for _, name := range names {
		if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() { // otherwise the file has been deleted since the listing
			if infos[name] = info; os.SameFile(info, own) {
				shape = shapeOf(name)
			}
		}
	}
	for _, name := range sdk.SortedKeys(infos) {
		info := infos[name]
		plain := plainName(name)
		isCopy := isArchive(name) && (infos[plain] != nil || c.listed[plain] != nil) // it is being compressed
		isLater := shapeOf(name) == shape && versionOf(info).modifiedMicros > ownVersion.modifiedMicros
		if !isLater || isCopy || (!isArchive(name) && c.isFollowed(info)) {
			continue
		}
		if next == nil || info.ModTime().Before(next.ModTime()) {
			path, next = name, info
		}
	}
	return path, next
}

// enqueue adds the followers that may have more data to the queue. Followers that are already
// queued retain their position.
func (c *scan) enqueue() {
	queued := map[*follower]bool{}
	c.queue = slices.DeleteFunc(c.queue, func(f *follower) bool { return c.files[f.name] != f || f.info == nil })
	for _, f := range c.queue {
		queued[f] = true
	}
	for _, name := range sdk.SortedKeys(c.files) {
		f := c.files[name]
		if f.info != nil && !queued[f] && (!f.drained || f.renamed && f.changed() || !f.renamed && versionOf(c.listed[name]) != f.seen) {
			c.queue = append(c.queue, f)
		}
	}
}
