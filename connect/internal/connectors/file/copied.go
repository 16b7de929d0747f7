package file

import (
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// copyTimeout is how long the copy of a log waits for the truncation of that log. It is then read as a file of its own.
const copyTimeout = time.Minute

// awaitsLog reports whether a new name may be the copy that logrotate's copytruncate makes of a log that the task
// reads. The log's follower continues in that copy, so a follower of its own would repeat the lines.
func (c *scan) awaitsLog(name string) bool {
	if c.awaitsOneOf(name, logNames(name)) {
		return true
	}
	if !c.awaitsOneOf(name, c.logsWithHead(name)) {
		return false
	}
	since, isKnown := c.twinsBefore[name]
	if !isKnown {
		since = c.scanned
	}
	c.twins[name] = since
	return c.scanned.Sub(since) < twinWait+time.Duration(c.listed[name].Size()/copyRateMin)*time.Second
}

// A file whose name does not suggest a copy waits only as long as a slow copy of its size would take. It may be a
// second log with the same lines, which looks like a copy for as long as it is written.
const (
	twinWait    = 5 * time.Second
	copyRateMin = 4 << 20 // bytes per second
)

func (c *scan) awaitsOneOf(name string, logs []string) bool {
	for _, log := range logs {
		f := c.files[log]
		if f == nil || f.renamed || log == name {
			continue
		}
		if f.info == nil { // the truncation was noticed for another name
			return true
		}
		// The comparison comes first, so that a truncation between the two steps is noticed.
		if c.isRecentCopy(name, log) {
			return true
		}
		f.drained = false // a read must follow, because current notes the version
		info, err := f.current()
		if c.open > openFilesMax {
			f.close()
		}
		if info == nil && err == nil { // the read reports an error
			c.offsetRecords = append(c.offsetRecords, f.offsetRecord()) // the next poll scans without a pause
			return true
		}
	}
	return false
}

// twinsMax is the number of files with the same first bytes beyond which those bytes identify no log, as with a long
// CSV header. Without a limit, each new file would be compared with all of them.
const twinsMax = 16

// logsWithHead returns the files that the task has read, and that started with the same bytes as a new file.
func (c *scan) logsWithHead(name string) (logs []string) {
	if c.byHead == nil {
		c.byHead = map[int64]map[uint32][]string{}
		for log, f := range c.files { //det:ok sorted below
			if f.position == 0 || f.headSize == 0 {
				continue
			}
			if c.byHead[f.headSize] == nil {
				c.byHead[f.headSize] = map[uint32][]string{}
			}
			c.byHead[f.headSize][f.head] = append(c.byHead[f.headSize][f.head], log)
		}
	}
	if len(c.byHead) == 0 {
		return nil
	}
	file, err := c.task.Config.Host.Files.Open(name)
	if err != nil { // reading the file reports the error
		return nil
	}
	defer file.Close()
	head := make([]byte, headBytes)
	n, _ := file.ReadAt(head, 0)        // likewise
	for size, bySum := range c.byHead { //det:ok sorted below
		twins := bySum[crc32.ChecksumIEEE(head[:min(size, int64(n))])]
		if size <= int64(n) && len(twins) <= twinsMax {
			logs = append(logs, twins...)
		}
	}
	slices.Sort(logs)
	return logs
}

// logNames returns the logs of which a name could be a rotated part, such as app.log for app.log.1 or app-1.log.
func logNames(name string) (logs []string) {
	for i := len(name) - len(filepath.Base(name)) + 1; i < len(name)-1; i++ {
		if strings.IndexByte(".-_", name[i]) >= 0 && startsWithDigit(name[i+1:]) {
			logs = append(logs, name[:i], name[:i]+filepath.Ext(name))
		}
	}
	return logs
}

// isRecentCopy reports whether a file was just written, and a log has its first and last bytes at the same positions.
func (c *scan) isRecentCopy(name, log string) bool {
	info := c.listed[name]
	if c.task.Now().Sub(info.ModTime()).Abs() > copyTimeout {
		return false
	}
	var files [2]*os.File
	for i, path := range []string{name, log} {
		file, err := c.task.Config.Host.Files.Open(path)
		if err != nil { // reading the file reports the error
			return false
		}
		defer file.Close()
		files[i] = file
	}
	size := min(info.Size(), chunkBytes)
	for _, from := range []int64{0, info.Size() - size} {
		sum, whole, _ := sumOf(files[0], from, from+size) // likewise
		same, _ := hasSum(files[1], from, from+size, sum)
		if !whole || !same {
			return false
		}
	}
	return true
}
