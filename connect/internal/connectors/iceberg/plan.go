package iceberg

import (
	"cmp"
	"slices"
)

const (
	// mergeFilesMin is the number of small files with a similar number of rows at which they are merged.
	// It is also the factor between the tiers, so a row is copied once for each tenfold growth.
	mergeFilesMin = 10
	// smallFilesMax is the number of small files that a partition may have in all tiers.
	smallFilesMax = 40
	// A file is rewritten when one in wasteShare of its rows is deleted. The sink's own file must also
	// waste one in wasteFloorShare of the target size, because a smaller one is soon merged anyway.
	wasteShare, wasteFloorShare = 5, 1024
	// deleteSizeShare is the ratio between the target sizes of data files and position delete files.
	deleteSizeShare = 8
	// compactFilesMax limits the inputs of one commit.
	compactFilesMax = 500
)

// candidate is a data file or a position delete file that compaction may replace.
type candidate struct {
	*liveFile
	dead       int64 // the rows that are deleted, or the deletes that have no effect
	equalities int   // see inventory.equalityCount
}

func (f *liveFile) isMergeable(targetBytes int64) bool { return f.isOwn() && f.bytes < targetBytes/2 }

func (c candidate) tier() (tier int) {
	for live := c.rows - c.dead; live >= mergeFilesMin; live /= mergeFilesMin {
		tier++
	}
	return tier
}

func (c candidate) isWasteful(targetBytes int64) bool {
	if c.dead == 0 || c.dead*wasteShare < c.rows {
		return false
	}
	wasted := float64(c.bytes) * float64(c.dead) / float64(c.rows)
	return !c.isOwn() || wasted >= float64(targetBytes/wasteFloorShare)
}

// firstFitting returns the first files whose rows fit in one file of the target size.
func firstFitting(files []candidate, targetBytes int64) []candidate {
	n, bytes := 0, int64(0)
	for ; n < min(len(files), compactFilesMax) && bytes+files[n].bytes <= targetBytes; n++ {
		bytes += files[n].bytes
	}
	return files[:n]
}

// planPartition returns the sets to merge among small files that may share a file.
func planPartition(small []candidate, targetBytes int64) (sets [][]candidate) {
	for _, tier := range groupBy(small, candidate.tier) {
		set := firstFitting(tier, targetBytes)
		if len(set) < len(tier) || len(set) >= mergeFilesMin { // the result is large, or in a higher tier
			sets = append(sets, set)
		}
	}
	if len(sets) == 0 && len(small) > smallFilesMax {
		slices.SortStableFunc(small, func(a, b candidate) int { return cmp.Compare(a.tier(), b.tier()) })
		sets = append(sets, firstFitting(small[:mergeFilesMin], targetBytes))
	}
	return sets
}

// planRewrites returns the sets of files that one commit replaces with new files. Merges come first,
// because they are quick.
func planRewrites(files []candidate, targetBytes int64) (sets [][]candidate) {
	type class struct {
		scope
		equalities int
	}
	small := slices.DeleteFunc(slices.Clone(files), func(c candidate) bool { return !c.isMergeable(targetBytes) })
	for _, group := range groupBy(small, func(c candidate) class { return class{c.scope, c.equalities} }) {
		sets = append(sets, planPartition(group, targetBytes)...)
	}
	merged := map[*liveFile]bool{}
	for _, c := range slices.Concat(sets...) {
		merged[c.liveFile] = true
	}
	for _, c := range files {
		if !merged[c.liveFile] && c.isWasteful(targetBytes) {
			sets = append(sets, []candidate{c})
		}
	}
	count, bytes := 0, int64(0)
	for i, set := range sets {
		count += len(set)
		for _, c := range set {
			bytes += c.bytes
		}
		if i > 0 && (count > compactFilesMax || bytes > targetBytes) {
			return sets[:i]
		}
	}
	return sets
}

// planData returns the sets of data files to rewrite.
func (inv *inventory) planData(targetBytes int64, unreadable map[string]error) [][]candidate {
	var files []candidate
	for _, f := range inv.of(dataRows) {
		if inv.hasUnreadDeletes(f) || unreadable[f.path] != nil {
			continue
		}
		c := candidate{liveFile: f, equalities: inv.equalityCount(f)}
		for _, list := range inv.applying[f.path] {
			c.dead += list.count // an estimate, because delete files may overlap
		}
		files = append(files, c)
	}
	return planRewrites(files, targetBytes)
}

// planDeletes returns the position delete files to merge, and those that have no effect, in a snapshot
// that removes the given data files.
func (inv *inventory) planDeletes(targetBytes int64, removed map[string]bool) (merged, obsolete []*liveFile) {
	var files []candidate
	for _, f := range inv.of(positionDeletes) {
		lists := inv.positions[f.path]
		if lists == nil {
			continue
		}
		c := candidate{liveFile: f}
		for path, list := range lists { //det:ok computes a sum
			if removed[path] || inv.target(f, path) == nil {
				c.dead += list.count
			}
		}
		if c.dead == f.rows {
			obsolete = append(obsolete, f)
		} else {
			files = append(files, c)
		}
	}
	for _, c := range slices.Concat(planRewrites(files, targetBytes/deleteSizeShare)...) {
		merged = append(merged, c.liveFile)
	}
	return merged, obsolete
}
