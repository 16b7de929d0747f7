package journal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
)

// Replay is the contents of the journal as read during recovery.
type Replay struct {
	Items map[kafka.TopicPartition][]Item // in journal order
	// Touched holds the partitions listed by a commit that failed its checksum, or by a later
	// commit.
	Touched map[kafka.TopicPartition]bool
	// All is set if such a commit's list of partitions is unreadable, so that any replica may be affected.
	All        bool
	Files      []string // all block files
	Blank      []string // the empty block files
	Generation uint64   // new blocks get higher generations
	Sequence   uint64   // of the newest commit that may have been written
	Last       location // location of the newest commit, which no later commit proves synced
	Entries    int
	Damages    []damage // in journal order
}

// damage describes a commit that may have been complete but cannot be read, or a commit after it.
type damage struct {
	Sequence uint64
	Named    int // number of partitions that it lists; -1 if the list is unreadable
}

// location is a byte range in a file.
type location struct {
	File           string
	Position, Size int64
}

// readCommit is one commit of a block.
type readCommit struct {
	Head   Head
	Ids    []kafka.TopicPartition
	listOK bool
	Body   []byte // nil when its checksum fails
	at     int64  // position in its block
}

// blockRead is the decoded contents of a block file.
type blockRead struct {
	Generation uint64
	file       string
	Commits    []readCommit // commits that moldau.marks does not declare done
	Broken     bool         // a page where a commit starts is unreadable
	blank      bool         // the block is empty
	unused     bool         // its first page is blank
}

// first returns the sequence number of the first commit.
func (b *blockRead) first() uint64 {
	if len(b.Commits) == 0 {
		return 0
	}
	return b.Commits[0].Head.Sequence
}

// journalFileMax is the maximum size in bytes of a block file that is read.
const journalFileMax = 1 << 30

// Read concurrently reads the journal blocks among a log directory's files. It skips the commits up
// to floor, which the marks declare done.
func Read(fsys vfs.FS, dir string, names []string, floor MarksHead, lanes int) (*Replay, error) {
	r := &Replay{
		Items: map[kafka.TopicPartition][]Item{}, Touched: map[kafka.TopicPartition]bool{},
		Generation: floor.Generation, Sequence: floor.Sequence,
	}
	for _, name := range names {
		if strings.HasPrefix(name, FilePrefix) && !strings.HasSuffix(name, durable.TmpSuffix) {
			r.Files = append(r.Files, dir+"/"+name)
		}
	}
	blocks, err := readBlocks(fsys, r.Files, floor.Sequence, lanes)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(blocks, func(a, b blockRead) int { return cmp.Compare(a.first(), b.first()) })
	err = r.take(blocks, floor.Sequence)
	if len(blocks) > 0 {
		r.Generation++ // the gap separates the blocks of the next process: see nextBlocks
	}
	return r, err
}

// readFirstPage reads the first page of a block. The result is blank if that page shows that the block is empty.
func readFirstPage(fsys vfs.FS, path string, floor uint64) (r blockRead, err error) {
	f, err := fsys.OpenRead(path)
	if err != nil {
		return r, fmt.Errorf("journal: %w", err)
	}
	defer func() { err = cmp.Or(err, f.Close()) }()
	page := make([]byte, PageBytes)
	n, err := f.ReadAt(page, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return r, fmt.Errorf("journal: %w", err)
	}
	if h, err := ParseHead(page[:n], 0); err == nil && h.empty(floor) {
		return blockRead{Generation: h.Generation, blank: true, unused: h.Kind == KindBlank}, nil
	}
	return r, nil
}

// nextBlocks is the number of unused blocks that are read completely, in case the write of their first
// commit was lost. Blocks are used in the order of their generations, which two goroutines assign. The
// loss in any other block leaves a gap in the sequence numbers.
//
// The count starts again after each gap in the generations, because the unused blocks of an earlier
// process may still exist.
const nextBlocks = 2

// readBlocks reads the first page of each file, and the rest unless the block is certainly empty.
func readBlocks(fsys vfs.FS, files []string, floor uint64, lanes int) ([]blockRead, error) {
	blocks := make([]blockRead, len(files))
	err := durable.Parallel(len(blocks), lanes, func(i int) (err error) {
		blocks[i], err = readFirstPage(fsys, files[i], floor)
		blocks[i].file = files[i]
		return err
	})
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(blocks, func(a, b blockRead) int { return cmp.Compare(a.Generation, b.Generation) })
	var whole []*blockRead
	unused := 0
	for i := range blocks {
		b := &blocks[i]
		if i > 0 && b.Generation > blocks[i-1].Generation+1 {
			unused = 0
		}
		if b.unused {
			unused++
		}
		if !b.blank || b.unused && unused <= nextBlocks {
			whole = append(whole, b)
		}
	}
	return blocks, durable.Parallel(len(whole), lanes, func(i int) error { return whole[i].readFile(fsys, floor) })
}

// readFile reads the whole block.
func (b *blockRead) readFile(fsys vfs.FS, floor uint64) error {
	data, err := vfs.ReadFile(fsys, b.file, journalFileMax)
	if err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	r, err := decodeBlock(data, floor)
	if err != nil {
		return fmt.Errorf("journal block %s: %w", b.file, err)
	}
	r.file, r.blank = b.file, b.blank && len(r.Commits) == 0 && !r.Broken
	*b = r
	return nil
}

// empty reports whether a block that starts with h has no commit after floor.
func (h *Head) empty(floor uint64) bool { return h.Kind == KindBlank || h.Sequence <= floor }

// take processes the commits in order. It takes all items up to the first invalid commit, and only
// the marks after that.
func (r *Replay) take(blocks []blockRead, sequence uint64) error {
	failed := false
	for i := range blocks {
		b := &blocks[i]
		r.Generation = max(r.Generation, b.Generation)
		if b.blank {
			r.Blank = append(r.Blank, b.file)
		}
		for k := range b.Commits {
			c := &b.Commits[k]
			if c.Head.Sequence > r.Sequence {
				r.Sequence, r.Last = c.Head.Sequence, location{b.file, c.at, c.Head.Size()}
			}
			if c.Head.Sequence != sequence+1 && !failed {
				failed = true
				r.damaged(sequence+1, nil) // a commit is missing, so its partitions are unknown
			}
			sequence = c.Head.Sequence
			if c.Body == nil {
				failed = true
				if c.listOK {
					r.damaged(sequence, c.Ids)
				} else {
					r.damaged(sequence, nil)
				}
				continue
			}
			if failed {
				r.damaged(sequence, c.Ids)
			}
			if err := r.commit(c, failed); err != nil {
				return err
			}
		}
		if b.Broken {
			// A block without a readable commit may be blank. If it is not, the sequence numbers of
			// the other blocks reveal the gap.
			failed = failed || len(b.Commits) > 0
			r.damaged(sequence+1, nil)
		}
	}
	return nil
}

// damaged records the partitions of a commit that was not replayed. A nil ids means that they are
// unknown.
func (r *Replay) damaged(sequence uint64, ids []kafka.TopicPartition) {
	named := len(ids)
	if ids == nil {
		r.All, named = true, -1
	}
	for _, id := range ids {
		r.Touched[id] = true
	}
	r.Damages = append(r.Damages, damage{sequence, named})
}

// commit adds a commit's items. For a commit after an invalid commit it adds only the marks.
func (r *Replay) commit(c *readCommit, marksOnly bool) error {
	return ParseBody(c.Body, c.Ids, c.Head.Sequence, func(it Item) {
		if it.Kind == ItemMark || !marksOnly {
			r.Items[it.id] = append(r.Items[it.id], it)
			if it.Kind == ItemEntry {
				r.Entries++
			}
		}
	})
}
