package robustness

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

const (
	tracedClients  = 4
	tracedRequests = 60 // by each client
	tracedWide     = 24 // partitions in every third request, so that the journal is used
	tracedCommits  = 20 // offset commits, by an additional client
)

// TestEveryAckFollowsItsSync checks a system call trace of a loaded node. Each response to a
// produce at `sync` or to an offset commit must follow two things. The first is that all acknowledged
// bytes are durable in a file: they were written with O_DSYNC, or an fdatasync started after they were
// written. The second is an fsync of every directory that gained an entry on the path to that file.
func TestEveryAckFollowsItsSync(t *testing.T) {
	strace := peer.Program(t, "strace")
	file := filepath.Join(t.TempDir(), "trace")
	n := node.Start(t, node.Options{Wrap: tracing(strace, file)})
	kill := sync.OnceFunc(func() { killChild(t, n.PID) })
	t.Cleanup(kill)
	mustDial(t, n.Kafka).createTopic(t, "traced", tracedWide)
	var load sync.WaitGroup
	for c := range tracedClients {
		w := mustDial(t, n.Kafka)
		load.Add(1)
		go func() {
			defer load.Done()
			for i := range tracedRequests {
				first, count := int32((c*7+i)%tracedWide), int32(1)
				if i%3 == 0 {
					first, count = 0, tracedWide
				}
				id := marker(c, i)
				w.next = id - 1
				acks := int16(-1) // on one node, acks=1 and acks=all are equivalent
				if i%2 == 0 {
					acks = 1
				}
				if _, err := w.roundTrip(produceOf("traced", first, count, acks, oneBatch(fmt.Sprintf("marker-%08x", id)))); err != nil {
					t.Errorf("produce %x: %v", id, err)
					return
				}
			}
		}()
	}
	committer := mustDial(t, n.Kafka)
	load.Go(func() {
		for i := range tracedCommits {
			if err := commitMarked(committer, marker(tracedClients, i)); err != nil {
				t.Errorf("commit %d: %v", i, err)
				return
			}
		}
	})
	load.Wait()
	kill()
	_ = n.Wait() // strace exits with the node, which completes its output file
	if t.Failed() {
		return
	}
	text := readTrace(t, file)
	tr, volatile := parseTrace(t, text), parseTrace(t, strings.ReplaceAll(text, "|O_DSYNC", ""))
	byJournal, byFlag := 0, 0
	for c := range tracedClients {
		for i := range tracedRequests {
			count := 1
			if i%3 == 0 {
				count = tracedWide
			}
			journal, err := tr.covered(marker(c, i), count)
			if err != nil {
				t.Errorf("request %d of client %d: %v", i, c, err)
			}
			if journal {
				byJournal++
			}
			if _, err := volatile.covered(marker(c, i), count); err != nil {
				byFlag++
			}
		}
	}
	for i := range tracedCommits {
		if _, err := tr.covered(marker(tracedClients, i), 1); err != nil {
			t.Errorf("commit %d: %v", i, err)
		}
	}
	t.Logf("%d responses, %d of them through the journal alone; %d file writes, %d files and directories synced, %d entries created", tracedClients*tracedRequests, byJournal, len(tr.writes), len(tr.syncs), len(tr.named))
	if len(tr.named) < 2*tracedWide {
		t.Errorf("the trace shows %d created directory entries: it was parsed incorrectly", len(tr.named))
	}
	if byJournal == 0 {
		t.Error("no response depended on the journal: the trace covers only one of the two paths")
	}
	if writesDirectly(n) && byFlag != byJournal {
		t.Errorf("without O_DSYNC, the check rejects %d of the %d responses that depend on the journal", byFlag, byJournal)
	}
}

// commitMarked commits an offset with the marker of id as its metadata. It looks up the
// coordinator, which creates the offsets topic, and retries until the group is loaded.
func commitMarked(w *wire, id int32) error {
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.SetVersion(3)
	find.CoordinatorKey = "traced"
	req := kmsg.NewPtrOffsetCommitRequest()
	req.SetVersion(8)
	req.Group, req.Generation = "traced", -1
	partition := kmsg.NewOffsetCommitRequestTopicPartition()
	beside := fmt.Sprintf("marker-%08x", id)
	partition.Offset, partition.Metadata = 1, &beside
	topic := kmsg.NewOffsetCommitRequestTopic()
	topic.Topic, topic.Partitions = "traced", append(topic.Partitions, partition)
	req.Topics = append(req.Topics, topic)
	for {
		w.next = id - 1
		resp, err := w.roundTrip(req)
		if err != nil {
			return err
		}
		err = kerr.ErrorForCode(resp.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
		if err == nil || !kerr.IsRetriable(err) {
			return err
		}
		if _, err := w.roundTrip(find); err != nil {
			return err
		}
	}
}

// tracing returns the strace command prefix that writes the trace for parseTrace to file.
func tracing(strace, file string) []string {
	return []string{
		strace, "-f", "-ttt", "-yy", "-xx", "-s", tracedBytesMax, "-o", file,
		"-e", "trace=pwrite64,pwritev,pwritev2,write,writev,sendto,fdatasync,fsync,openat,mkdirat,renameat,renameat2",
	}
}

// tracedBytesMax is the number of bytes that strace prints per buffer. It exceeds the size of any
// write with a marker.
const tracedBytesMax = "65536"

// killChild kills the node that the strace process with the given PID runs.
func killChild(t *testing.T, pid int) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", pid, pid))
	if err != nil {
		return // it has exited
	}
	for _, child := range strings.Fields(string(b)) {
		id, err := strconv.Atoi(child)
		if err != nil {
			t.Errorf("children of strace: %v", err)
			continue
		}
		_ = syscall.Kill(id, syscall.SIGKILL) // it may have exited
	}
}

// marker returns a request's correlation ID, which also appears in its records.
func marker(client, i int) int32 { return int32(0x51000000 + client<<16 + i) }

// call is one system call, with the trace lines on which it started and returned.
type call struct {
	name, path  string
	fd          string
	synchronous bool // an open with O_DSYNC, or a write to such a descriptor
	data        []byte
	strings     []string
	creates     bool // an open with O_CREAT
	began       int
	ended       int
}

// trace is a parsed system call trace.
type trace struct {
	writes      []call            // to files
	syncs       map[string][]call // by path
	responses   map[int32]int     // correlation ID to the line on which its response started
	named       map[string]int    // path to the line on which it was created
	synchronous map[string]bool   // by descriptor: whether its latest open had O_DSYNC
	times       []string          // timestamp of each line, in seconds, with a fixed width
}

var (
	timeOfLine = regexp.MustCompile(`^(\d+) +(\d+\.\d{6}) `)
	callLine   = regexp.MustCompile(`^(\d+) +(\w+)\((\d+)<([^>]*)>`)
	nameLine   = regexp.MustCompile(`^(\d+) +((?:openat|mkdirat|renameat2?))\(`)
	resumeLine = regexp.MustCompile(`^(\d+) +<\.\.\. (\w+) resumed>`)
	hexString  = regexp.MustCompile(`"((?:\\x[0-9a-f]{2})*)"`)
)

func readTrace(t *testing.T, file string) string {
	t.Helper()
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}

func parseTrace(t *testing.T, text string) *trace {
	t.Helper()
	tr := &trace{syncs: map[string][]call{}, responses: map[int32]int{}, named: map[string]int{}, synchronous: map[string]bool{}}
	open := map[string]call{} // by thread
	number := 0
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		at := timeOfLine.FindStringSubmatch(line)
		if at == nil {
			t.Fatalf("line %d of the trace has no time: %.100s", number+1, line)
		}
		line = at[1] + " " + line[len(at[0]):]
		tr.times = append(tr.times, at[2])
		number++
		if m := resumeLine.FindStringSubmatch(line); m != nil {
			if c, ok := open[m[1]]; ok {
				delete(open, m[1])
				c.ended = number
				tr.add(c, line)
			}
			continue
		}
		m := callLine.FindStringSubmatch(line)
		if m == nil {
			m = nameLine.FindStringSubmatch(line)
			if m == nil {
				continue
			}
			m = append(m, "", "")
		}
		c := call{name: m[2], fd: m[3], path: m[4], began: number, ended: number}
		if c.name == "openat" {
			c.creates, c.synchronous = strings.Contains(line, "|O_CREAT"), strings.Contains(line, "|O_DSYNC")
		}
		if b, err := hex.DecodeString(strings.ReplaceAll(m[4], `\x`, "")); err == nil && strings.HasPrefix(m[4], `\x`) {
			c.path = string(b)
		}
		for _, s := range hexString.FindAllStringSubmatch(line, -1) {
			b, err := hex.DecodeString(strings.ReplaceAll(s[1], `\x`, ""))
			if err != nil {
				t.Fatalf("line %d of the trace: %v", number, err)
			}
			c.data = append(c.data, b...)
			c.strings = append(c.strings, string(b))
		}
		tr.begin(c)
		if strings.HasSuffix(line, "<unfinished ...>") {
			open[m[1]] = c
			continue
		}
		tr.add(c, line)
	}
	return tr
}

// begin records the responses in a socket write. A response counts as sent when the call starts.
func (tr *trace) begin(c call) {
	if !strings.HasPrefix(c.path, "TCP") {
		return
	}
	for b := c.data; len(b) >= 8; {
		size := int(binary.BigEndian.Uint32(b))
		if size < 4 || size > len(b)-4 {
			return // not at the start of a frame
		}
		tr.responses[int32(binary.BigEndian.Uint32(b[4:]))] = c.began
		b = b[4+size:]
	}
}

// add records a successful call.
func (tr *trace) add(c call, last string) {
	result, _, _ := strings.Cut(last[strings.LastIndex(last, "= ")+2:], "<") // a descriptor comes with its path
	if n, err := strconv.Atoi(strings.Fields(result)[0]); err != nil || n < 0 {
		return
	}
	switch c.name {
	case "openat":
		tr.synchronous[result] = c.synchronous // not by path, because a journal block is renamed while it is open
		if c.creates {
			tr.created(c)
		}
	case "mkdirat":
		tr.created(c)
	case "renameat", "renameat2":
		tr.named[c.strings[1]] = c.ended
	case "fdatasync", "fsync":
		tr.syncs[c.path] = append(tr.syncs[c.path], c)
	case "pwrite64", "pwritev", "pwritev2", "write", "writev":
		if strings.HasPrefix(c.path, "/") {
			c.synchronous, c.data = tr.synchronous[c.fd], withoutStamps(c.data)
			tr.writes = append(tr.writes, c)
		}
	}
}

func (tr *trace) created(c call) {
	if _, had := tr.named[c.strings[0]]; !had {
		tr.named[c.strings[0]] = c.ended
	}
}

// withoutStamps removes the stamps from a journal commit, because they can split a marker. It returns
// other data unchanged.
func withoutStamps(data []byte) []byte {
	const magic, stampLen = "MOLJ", 16
	if !bytes.HasPrefix(data, []byte(magic)) {
		return data
	}
	var plain []byte
	for page := range slices.Chunk(data, vfs.PageBytes) {
		if plain != nil {
			page = page[min(stampLen, len(page)):]
		}
		plain = append(plain, page...)
	}
	return plain
}

// durable reports whether a write that has returned was durable before the given line.
func (tr *trace) durable(w call, line int) bool {
	return w.synchronous || slices.ContainsFunc(tr.syncs[w.path], func(s call) bool { return s.began > w.ended && s.ended < line })
}

// entered reports whether each component of path that was created during the trace was made durable
// by a directory fsync before the line of the response.
func (tr *trace) entered(path string, response int) bool {
	for at, ok := tr.named[path]; ok; at, ok = tr.named[path] {
		dir := filepath.Dir(path)
		if !slices.ContainsFunc(tr.syncs[dir], func(s call) bool { return s.began > at && s.ended < response }) {
			return false
		}
		path = dir
	}
	return true
}

// covered checks one response. See coveredBy.
func (tr *trace) covered(id int32, count int) (journal bool, err error) {
	response, ok := tr.responses[id]
	if !ok {
		return false, fmt.Errorf("no response with correlation id %x in the trace", id)
	}
	return tr.coveredBy(response, id, count)
}

// coveredBy checks what was durable before the given line of the trace. Each of count copies of the
// marker must have been synced in some file between its write and that line. The directory entries
// of those files and of the partition directories must also be durable. journal reports whether a
// journal sync was needed.
func (tr *trace) coveredBy(response int, id int32, count int) (journal bool, err error) {
	word := fmt.Sprintf("marker-%08x", id)
	inSegments, inJournal, nameless := 0, 0, 0
	written := false
	for _, w := range tr.writes {
		copies := strings.Count(string(w.data), word)
		if copies == 0 || w.ended > response {
			continue
		}
		written = true
		if !tr.entered(filepath.Dir(w.path), response) {
			return false, fmt.Errorf("response at line %d of the trace, when the directory entry of %s was not durable", response, filepath.Dir(w.path))
		}
		if !tr.entered(w.path, response) {
			nameless += copies
			continue
		}
		switch {
		case !tr.durable(w, response):
		case strings.Contains(filepath.Base(w.path), "journal"):
			inJournal += copies
		default:
			inSegments += copies
		}
	}
	switch {
	case inSegments >= count:
		return false, nil
	case inJournal+inSegments >= count:
		return true, nil
	case !written:
		return false, fmt.Errorf("response at line %d of the trace, before any of its data was written", response)
	}
	return false, fmt.Errorf("response at line %d of the trace; of its %d batches, %d are synced in segments and %d in the journal; %d were written to files whose directory entries are not durable",
		response, count, inSegments, inJournal, nameless)
}
