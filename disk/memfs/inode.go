package memfs

import (
	"maps"
	"slices"
)

// opsMax limits the number of ops that a file records individually. Once the ops exceed opsMax and
// twice the number of pages that they touched, they are folded into the current contents of those
// pages. Intermediate versions are lost, but the pages remain unsynced.
const opsMax = 1024

// fileOp is a write (data at off) or a truncation (data nil).
type fileOp struct {
	off   int64
	data  []byte // a copy, never changed
	zeros int64  // bytes at off that a truncation removed
	size  int64  // length of the file after the op
}

// touches returns the byte range that the op changed.
func (op fileOp) touches() (first, end int64) {
	if op.data == nil {
		return op.off, op.off + op.zeros
	}
	return op.off, op.off + int64(len(op.data))
}

// part returns the op as far as it changed [first, end), which is within its range.
func (op fileOp) part(first, end int64) fileOp {
	if op.data == nil {
		return fileOp{off: first, zeros: end - first, size: op.size}
	}
	return fileOp{off: first, data: op.data[first-op.off : end-op.off], size: op.size}
}

// node is a file or a directory.
type node struct {
	// Fields of a file.
	gen      *generation
	cur      image
	base     image // as of the last completed Sync
	ops      []fileOp
	foldAt   int            // number of ops at which they are folded
	id       uint64         // the same in every clone
	reserved map[int64]bool // pages that take space but have no data

	// Fields of a directory. They are nil for a file.
	entries     map[string]*node
	baseEntries map[string]*node // as of the last completed SyncDir

	links   int   // names that refer to it
	handles int   // open files
	modTime int64 // wall milliseconds
}

func newFile() *node { return &node{gen: &generation{}, foldAt: opsMax} }

func newDir() *node {
	return &node{entries: map[string]*node{}, baseEntries: map[string]*node{}}
}

func (n *node) isDir() bool { return n.entries != nil }

// space returns the bytes of the capacity that the file takes.
func (n *node) space() int64 { return (n.cur.taken + int64(len(n.reserved))) * pageBytes }

// truncate changes the length, releases the reservations after it, and records the op.
func (n *node) truncate(size int64) {
	before := n.cur.size
	n.cur.resize(size, n.gen)
	maps.DeleteFunc(n.reserved, func(i int64, _ bool) bool { return i*pageBytes >= size })
	n.log(fileOp{off: size, zeros: max(before-size, 0), size: size})
}

// log records op, and folds the ops if there are too many.
func (n *node) log(op fileOp) {
	n.ops = append(n.ops, op)
	if len(n.ops) <= n.foldAt {
		return
	}
	dirty, size := n.dirtyPages(), n.cur.size
	n.ops = make([]fileOp, 0, len(dirty)+1)
	for _, i := range dirty {
		data := make([]byte, pageBytes)
		n.cur.readAt(data, i*pageBytes)
		n.ops = append(n.ops, fileOp{off: i * pageBytes, data: data, size: size})
	}
	n.ops = append(n.ops, fileOp{off: size, size: size})
	n.foldAt = max(opsMax, 2*len(n.ops))
}

// dirtyPages lists, sorted, the pages that ops since the last Sync touched.
func (n *node) dirtyPages() []int64 {
	var pages []int64
	for _, op := range n.ops {
		first, end := op.touches()
		for i := first / pageBytes; i*pageBytes < end; i++ {
			if len(pages) == 0 || pages[len(pages)-1] != i {
				pages = append(pages, i)
			}
		}
	}
	slices.Sort(pages)
	return slices.Compact(pages)
}

// sync makes the current contents durable.
func (n *node) sync() {
	n.base.resize(n.cur.size, n.gen)
	for _, i := range n.dirtyPages() {
		if i*pageBytes < n.cur.size {
			n.base.set(i, n.cur.page(i))
		}
	}
	n.gen = &generation{}
	n.forgetOps()
}

// syncPages makes the whole pages in [first, end) durable, with a length that includes them. All
// other changes stay unsynced.
func (n *node) syncPages(first, end int64) {
	n.base.size = max(n.base.size, end)
	for i := first / pageBytes; i*pageBytes < end; i++ {
		n.base.set(i, n.cur.page(i))
	}
	n.gen = &generation{}
	var rest []fileOp
	for _, op := range n.ops {
		op.size = max(op.size, end)
		opFirst, opEnd := op.touches()
		if opEnd <= first || opFirst >= end {
			rest = append(rest, op)
			continue
		}
		if opFirst < first {
			rest = append(rest, op.part(opFirst, first))
		}
		if opEnd > end {
			rest = append(rest, op.part(end, opEnd))
		}
	}
	n.ops = rest
}

// forgetOps marks the contents clean. After a successful sync they are clean, and after a failed
// sync the kernel treats them as clean.
func (n *node) forgetOps() { n.ops, n.foldAt = nil, opsMax }
