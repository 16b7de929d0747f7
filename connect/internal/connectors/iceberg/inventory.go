package iceberg

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/moldau/moldau/connect/sdk"
)

// fileCache holds what a task has read from the files of the last inventory. Files never change.
type fileCache struct {
	manifests map[manifestID][]*liveFile
	positions map[string]positionLists // by the path of the delete file
}

// manifestID identifies a manifest, and the sequence number that its entries inherit.
type manifestID struct {
	path     string
	sequence int64
}

// inventory lists the live files of a snapshot, and tells which deletes apply to a data file.
//
// The inventory of an upserting sink has all files and the content of all position deletes. That of an
// appending sink has only the sink's small data files, and the names of the delete files.
type inventory struct {
	files  []*liveFile // in the order of their sequence numbers
	byPath map[string]*liveFile
	// The ascending sequence numbers of the equality deletes.
	globalEqualities []int64
	equalities       map[scope][]int64
	// positions holds the content of each position delete file, and applying the lists for each data file.
	positions map[string]positionLists
	applying  map[string][]*positionList
	// unread holds the highest sequence number of the position deletes that were not read.
	unread map[scope]int64
}

// tooLargeError reports that a table has more rows than a commit should search.
type tooLargeError struct{}

func (tooLargeError) Error() string { return fmt.Sprintf("it has more than %d rows", scanRowsMax) }

// inventory returns the files of the branch's head in the loaded table.
func (t *table) inventory(ctx context.Context) (*inventory, error) {
	head, err := t.loaded.Metadata.head(t.branch())
	if err != nil || head == nil {
		return &inventory{}, err
	}
	manifests, err := t.readList(ctx, head)
	if err != nil {
		return nil, err
	}
	if t.keys != nil && t.Config.Lower(deleteFilesKey) == deletesAuto && rowCount(head, manifests) > scanRowsMax {
		return nil, tooLargeError{}
	}
	files, err := t.filesOf(ctx, slices.DeleteFunc(manifests, func(m manifest) bool {
		return m.liveFiles() == 0 || (t.keys == nil && m.content != contentDeletes && !m.isOwn())
	}))
	if err == nil && t.keys != nil {
		err = t.cachePositions(ctx, files)
	}
	if err != nil {
		return nil, err
	}
	return newInventory(files, t.files.positions)
}

// rowCount estimates the rows of a snapshot, including those that equality deletes hide.
func rowCount(s *snapshot, manifests []manifest) (rows int64) {
	for _, m := range manifests {
		if m.content != contentDeletes {
			rows += m.rows[0] + m.rows[1]
		}
	}
	deleted, _ := strconv.ParseInt(s.Summary["total-position-deletes"], 10, 64) // the total is optional
	return rows - deleted
}

// filesOf returns the files of manifests, and makes them the content of the cache.
func (t *table) filesOf(ctx context.Context, manifests []manifest) ([]*liveFile, error) {
	layoutOf, layouts := t.layouts(t.layout.schema.Fields, dataRows), make([]*layout, len(manifests))
	for i, m := range manifests {
		var err error
		if layouts[i], err = layoutOf(m.spec); err != nil {
			return nil, err
		}
	}
	files := make([][]*liveFile, len(manifests))
	err := concurrently(len(manifests), func(i int) (err error) {
		m := manifests[i]
		var known bool
		if files[i], known = t.files.manifests[manifestID{m.path, m.sequence}]; !known {
			files[i], err = t.readFiles(ctx, m, layouts[i])
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	t.files.manifests = map[manifestID][]*liveFile{}
	for i, m := range manifests {
		t.files.manifests[manifestID{m.path, m.sequence}] = files[i]
	}
	return slices.Concat(files...), nil
}

func (t *table) readFiles(ctx context.Context, m manifest, l *layout) ([]*liveFile, error) {
	f, err := t.readManifest(ctx, m)
	if err != nil {
		return nil, err
	}
	boundID := unknownNumber
	if t.keys != nil {
		boundID = t.keys[0].ID
	}
	files, err := f.describeFiles(l, boundID)
	if err != nil {
		return nil, fmt.Errorf("cannot read the manifest %s: %w", m.path, err)
	}
	return slices.DeleteFunc(files, func(f *liveFile) bool {
		return t.keys == nil && f.content == dataRows && !f.isMergeable(fileBytesMax)
	}), nil
}

// cachePositions makes the position deletes among files the content of the cache.
func (t *table) cachePositions(ctx context.Context, files []*liveFile) error {
	files = filesWith(files, positionDeletes)
	lists := make([]positionLists, len(files))
	err := concurrently(len(files), func(i int) (err error) {
		if lists[i] = t.files.positions[files[i].path]; lists[i] == nil {
			lists[i], err = t.readPositions(ctx, files[i])
		}
		return err
	})
	if err != nil {
		return err
	}
	t.files.positions = map[string]positionLists{}
	for i, f := range files {
		t.files.positions[f.path] = lists[i]
	}
	return nil
}

// layouts returns a function that returns the layout of files with the given columns in a specification.
// Such a layout cannot compute partitions.
func (t *table) layouts(fields []*field, content fileContent) func(specID int64) (*layout, error) {
	m, known := &t.loaded.Metadata, map[int64]*layout{}
	schemas := append(slices.Clone(m.Schemas), t.layout.schema)
	return func(id int64) (*layout, error) {
		if known[id] != nil {
			return known[id], nil
		}
		at := slices.IndexFunc(m.Specs, func(p spec) bool { return int64(p.ID) == id })
		if at < 0 {
			return nil, fmt.Errorf("the metadata has no partition specification %d", id)
		}
		l, err := newLayout(schema{Fields: fields}, spec{})
		if err != nil {
			return nil, err
		}
		for _, s := range slices.Backward(schemas) { // the source of an old partition field may have been dropped
			var whole *layout
			if whole, err = newLayout(s, m.Specs[at]); err == nil {
				whole.root = l.root
				whole.leaves = l.leaves
				whole.first = l.first
				whole.content = content
				known[id] = whole
				break
			}
		}
		return known[id], err
	}
}

func newInventory(files []*liveFile, positions map[string]positionLists) (*inventory, error) {
	slices.SortFunc(files, func(a, b *liveFile) int {
		return cmp.Or(cmp.Compare(a.sequence, b.sequence), cmp.Compare(a.path, b.path))
	})
	inv := &inventory{
		files: files, byPath: map[string]*liveFile{}, equalities: map[scope][]int64{},
		positions: positions, applying: map[string][]*positionList{}, unread: map[scope]int64{},
	}
	for _, f := range files {
		if inv.byPath[f.path] != nil {
			return nil, fmt.Errorf("the table lists the file %s twice", f.path)
		}
		inv.byPath[f.path] = f
	}
	for _, f := range files {
		switch {
		case f.content == dataRows:
		case f.content == equalityDeletes && f.isGlobal:
			inv.globalEqualities = append(inv.globalEqualities, f.sequence)
		case f.content == equalityDeletes:
			inv.equalities[f.scope] = append(inv.equalities[f.scope], f.sequence)
		case positions[f.path] == nil:
			inv.unread[f.scope] = f.sequence
		default:
			if err := inv.addPositions(f); err != nil {
				return nil, err
			}
		}
	}
	return inv, nil
}

func (inv *inventory) addPositions(deletes *liveFile) error {
	lists := inv.positions[deletes.path]
	for _, path := range sdk.SortedKeys(lists) {
		f := inv.target(deletes, path)
		if f == nil {
			continue
		}
		if f.scope != deletes.scope { // readers disagree on whether such deletes apply
			return fmt.Errorf("the delete file %s is not in the partition of its data file %s", deletes.path, path)
		}
		inv.applying[path] = append(inv.applying[path], lists[path])
	}
	return nil
}

// target returns the data file that a position delete file names, or nil if the deletes have no effect.
func (inv *inventory) target(deletes *liveFile, path string) *liveFile {
	f := inv.byPath[path]
	if f == nil || f.content != dataRows || f.sequence > deletes.sequence {
		return nil
	}
	return f
}

func filesWith(files []*liveFile, content fileContent) []*liveFile {
	return slices.DeleteFunc(slices.Clone(files), func(f *liveFile) bool { return f.content != content })
}

func (inv *inventory) of(content fileContent) []*liveFile { return filesWith(inv.files, content) }

// deleted returns the rows of a data file that position deletes hide.
func (inv *inventory) deleted(f *liveFile) (rows bitmap) {
	for _, list := range inv.applying[f.path] {
		list.addTo(&rows, f)
	}
	return rows
}

// equalityCount returns the number of equality delete files that apply to a data file. The same deletes
// apply to the files of a partition that have the same count.
func (inv *inventory) equalityCount(f *liveFile) (n int) {
	for _, sequences := range [...][]int64{inv.globalEqualities, inv.equalities[f.scope]} {
		older, _ := slices.BinarySearch(sequences, f.sequence+1)
		n += len(sequences) - older
	}
	return n
}

// hasUnreadDeletes reports whether position deletes that the inventory does not hold may apply to a file.
func (inv *inventory) hasUnreadDeletes(f *liveFile) bool {
	sequence, ok := inv.unread[f.scope]
	return ok && sequence >= f.sequence
}
